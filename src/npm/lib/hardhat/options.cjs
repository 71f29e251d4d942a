// Reads the plugin's own settings: the key `praline` of Hardhat's config, and the variable that switches it off.

'use strict';

const { OptionError } = require('../options.cjs');

const isOff = () => process.env.PRALINE_HARDHAT === 'off';

/**
 * @param {any} given
 * @returns {{flags: string[], minCoverage?: number}}
 */
function readPluginOptions(given) {
  const { flags = [], minCoverage, ...others } = given ?? {};
  const [unknown] = Object.keys(others);
  if (unknown) throw new OptionError(`praline.${unknown}`, 'is not known. There are flags and minCoverage');
  if (!Array.isArray(flags)) throw new OptionError('praline.flags', 'is not a list');
  const hiding = flags.find((flag) => ['-q', '--quiet', '--silent', '--json', '-D', '--detach'].includes(flag));
  if (hiding) throw new OptionError('praline.flags', `${hiding} hides the node's address from the plugin`);
  if (minCoverage !== undefined && !(minCoverage >= 0 && minCoverage <= 100)) {
    throw new OptionError('praline.minCoverage', 'is not a percentage');
  }
  return { flags: flags.map(String), minCoverage };
}

module.exports = { isOff, readPluginOptions };
