// Runs the command `praline` for the commands of the stand-ins.

'use strict';

/** @param {string} persona */
function runLike(persona) {
  const index = process.argv[2] === 'ethereum' ? 3 : 2;
  // Subcommands such as `instances list` do not have the flag.
  // Compose files often repeat the name of the image's command, which ganache ignores.
  if (/^(-|ganache)/.test(process.argv[index] ?? '-'))
    process.argv.splice(index, 0, `--like=${persona}`);
  require('../../bin/praline.cjs');
}

module.exports = { runLike };
