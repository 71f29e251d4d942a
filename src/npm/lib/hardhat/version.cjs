// Finds the installed Hardhat, and refuses a version that the plugin does not support.

'use strict';

const { existsSync, readFileSync } = require('node:fs');
const { dirname, join } = require('node:path');
const { isOff } = require('./options.cjs');

/** Early releases of Hardhat 3 do not export their `package.json`. */
function installedVersion() {
  let folder = dirname(require.resolve('hardhat/config'));
  while (!existsSync(join(folder, 'package.json')) && folder !== dirname(folder)) folder = dirname(folder);
  return String(JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).version);
}

const VERSION = installedVersion();

/** Returns whether the installed Hardhat is older than a version. */
const isBefore = (/** @type {string} */ version) => VERSION.localeCompare(version, 'en', { numeric: true }) < 0;

/**
 * Throws unless the entry point for this major version can work with the installed Hardhat.
 * @param {2 | 3} major
 */
function checkVersion(major) {
  if (!isOff() && (isBefore('2.12') || !isBefore('4'))) {
    throw new Error(
      `praline: the plugin supports Hardhat 2.12 and later, and Hardhat 3, but this project has Hardhat ${VERSION}. ` +
        'Install a supported version, or remove the plugin, start `npx praline-node --like hardhat` and pass `--network localhost`',
    );
  }
  if (major === 2 && !isBefore('3')) throw new Error('praline: with Hardhat 3, `import` the plugin and add it to `plugins`');
  if (major === 3 && isBefore('3')) throw new Error("praline: with Hardhat 2, write `require('praline-node/hardhat')` in the config");
}

module.exports = { checkVersion, isBefore };
