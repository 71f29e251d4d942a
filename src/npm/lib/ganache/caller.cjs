// Finds out which ganache a package was written for. An override replaces the installed package,
// but leaves the version in the manifests of its dependents.

'use strict';

const { existsSync, readFileSync } = require('node:fs');
const { dirname, isAbsolute, join } = require('node:path');
const { fileURLToPath } = require('node:url');

/** @param {Function} called */
function fileOfCaller(called) {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder = { stack: '' };
  try {
    Error.stackTraceLimit = 1;
    Error.prepareStackTrace = (_, [site]) => site?.getFileName() ?? '';
    Error.captureStackTrace(holder, called);
    return holder.stack.startsWith('file:') ? fileURLToPath(holder.stack) : holder.stack;
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
}

/**
 * Returns the range of ganache's versions in the manifest of the package that calls a function.
 * @param {Function} called
 * @returns {string | undefined}
 */
function rangeOfCaller(called) {
  for (
    let path = fileOfCaller(called);
    isAbsolute(path) && path !== dirname(path);
    path = dirname(path)
  ) {
    const file = join(dirname(path), 'package.json');
    if (!existsSync(file)) continue;
    // Node accepts a byte order mark, which `trim` removes.
    const { dependencies, devDependencies } = JSON.parse(readFileSync(file, 'utf8').trim());
    return dependencies?.ganache ?? devDependencies?.ganache;
  }
  return undefined;
}

module.exports = { rangeOfCaller };
