// Runs the command `praline` for the commands of the stand-ins.

'use strict';

/** @param {string} persona */
function runLike(persona) {
  const index = process.argv[2] === 'ethereum' ? 3 : 2;
  // Subcommands such as `instances list` do not have the flag.
  if ((process.argv[index] ?? '-').startsWith('-'))
    process.argv.splice(index, 0, `--like=${persona}`);
  require('../../bin/praline.cjs');
}

module.exports = { runLike };
