#!/usr/bin/env node
// The command `praline`: starts the program for this platform, and forwards signals and the exit code.
//
// The program never outlives this process, even after SIGKILL, because it watches the pipe on its standard input.

'use strict';

const { spawn } = require('node:child_process');
const { constants } = require('node:os');
const { binary } = require('../lib/binary.cjs');

const args = process.argv.slice(2);
const options = { stdio: ['pipe', 'inherit', 'inherit'], env: { PRALINE_EXIT_WITH_STDIN: 'true', ...process.env } };

let child;
try {
  child = spawn(binary(), args, options);
} catch (error) {
  console.error(`Error: ${error.message}`);
  process.exit(1);
}
// The pipe breaks when the program ends first.
child.stdin.on('error', () => {});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  // On Windows, `kill` would end the program before it writes its dump.
  process.on(signal, () => (process.platform === 'win32' ? child.stdin.end() : child.kill(signal)));
}
child.once('error', (error) => {
  console.error(`Error: ${error.message}`);
  process.exit(1);
});
child.once('exit', (code, signal) => {
  // The exit code of a shell after a signal.
  process.exit(signal ? 128 + constants.signals[signal] : code);
});
