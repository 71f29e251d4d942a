// Starts and stops a process of the program, which outlives this one only to write a dump.
//
// On an ordinary exit this process kills it. After a SIGKILL of this process the pipe on its standard input breaks, and then it
// stops by itself, as on SIGTERM.

'use strict';

const { spawn } = require('node:child_process');
const { mkdtempSync, readFileSync, rmSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { binary } = require('./binary.cjs');
const { OutputMarks } = require('./output-marks.cjs');
const { splitSecrets } = require('./secrets.cjs');
const { clearTimeout, now, setTimeout } = require('./timers.cjs');

/** The time after which a process that does not stop is killed. */
const STOP_LIMIT_MS = 5000;
/** The same for a process that writes a dump or a report at its end. */
const DUMP_LIMIT_MS = 600_000;
/** The time for which `startedSync` waits. */
const START_LIMIT_MS = 30_000;
/** The time for which the removal of a busy folder is tried. */
const REMOVE_LIMIT_MS = 5000;
/** The time for which the pipes of an ended process may stay open. Under a fake `process.nextTick`, they never close. */
const PIPES_LIMIT_MS = 200;

/** Blocks the event loop. */
const pause = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

const running = new Set();
const folders = new Set();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
  for (const folder of folders) removeFolder(folder);
});

/** Creates a folder for configs and data, removed by `removeFolder` or at the exit of this process. */
function makeFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'praline-npm-'));
  folders.add(folder);
  return folder;
}

function removeFolder(folder) {
  // On Windows, a killed process holds its working directory a moment longer.
  for (const end = now() + REMOVE_LIMIT_MS; ; pause(20)) {
    try {
      rmSync(folder, { recursive: true, force: true });
      break;
    } catch (error) {
      if (!['EBUSY', 'EPERM', 'ENOTEMPTY'].includes(error.code) || now() > end) throw error;
    }
  }
  folders.delete(folder);
}

class NodeProcess {
  /**
   * @param {string[]} args
   * @param {object} [options]
   * @param {string} [options.cwd]
   * @param {Record<string, string>} [options.env]
   * @param {(line: string) => void} [options.onLine] called for each line that is printed after the node listens
   * @param {string} [options.accountsFile] where the node writes its accounts, before it listens
   * @param {string} [options.path] the only path that the node serves; it becomes a part of the address
   */
  constructor(args, { cwd, env, onLine = () => {}, accountsFile, path = '' } = {}) {
    this.accountsFile = accountsFile;
    this.isStopping = false;
    this.dumps = args.some((word) => /^--(state|dump-state|fork-facts|coverage|gas-report)(=|$)/.test(word));
    const { args: arguments_, variables } = splitSecrets(accountsFile ? [...args, '--config-out', accountsFile] : args);
    // The node then treats their keys as test keys, like those on its command line.
    variables.PRALINE_OPTION_VARIABLES = Object.keys(variables).join();
    if (path) variables.PRALINE_RPC_ENDPOINT = path;
    const environment = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('PRALINE_')));
    this.child = spawn(binary(), [...arguments_, '--color', 'never'], {
      cwd,
      stdio: ['pipe', 'pipe', 'pipe'],
      env: { ...environment, ...env, ...variables, PRALINE_EXIT_WITH_STDIN: 'true' },
    });
    // The end of its input stops a node in good order, so that it still writes its dump.
    if (!args.some((word) => /^--(dump-)?state(=|$)/.test(word))) running.add(this.child);
    this.child.stdin.on('error', () => {});
    this.marks = new OutputMarks(this.child);
    let errors = '';
    this.child.stderr.setEncoding('utf8').on('data', (text) => {
      if (errors.length < 65_536) errors += text;
    });
    /** Resolves when the process ends: `{code, signal, errors}`. */
    this.ended = new Promise((resolve) => {
      let timer;
      const end = (code, signal, said = errors.trim()) => {
        clearTimeout(timer);
        running.delete(this.child);
        resolve({ code, signal, errors: said });
      };
      this.child.once('error', (error) => end(null, null, error.message));
      this.child.once('exit', (code, signal) => (timer = setTimeout(() => end(code, signal), PIPES_LIMIT_MS)));
      this.child.once('close', end);
      if (this.child.pid === undefined) timer = setTimeout(() => end(null, null, `cannot run ${binary()}`), PIPES_LIMIT_MS);
    });
    /** Resolves to the RPC address, `127.0.0.1:8545`, when clients can connect. Rejects if the process ends before. */
    this.started = new Promise((resolve, reject) => {
      let address;
      let rest = '';
      this.child.stdout.setEncoding('utf8').on('data', (text) => {
        const lines = (rest + text).split('\n');
        rest = lines.pop();
        for (const line of lines) {
          if (this.marks.takes(line) || line.startsWith('RPC Listening on ')) continue;
          if (address !== undefined) onLine(line);
          else if ((address = /^Listening on (\S+)/.exec(line)?.[1]) !== undefined) resolve(address + path);
        }
      });
      this.ended.then(({ code, signal, errors: said }) => {
        const reason = said.replace(/^Error: /, '') || `it ended with ${signal ?? `code ${code}`}`;
        // Windows has other words, in the user's language.
        const cause = /already in use|os error 10048/i.test(reason) ? { code: 'EADDRINUSE' } : {};
        reject(Object.assign(new Error(`praline cannot start: ${reason}`), { exitCode: code }, cause));
      });
    });
    this.started.catch(() => {});
  }

  get hasEnded() {
    return this.child.exitCode !== null || this.child.signalCode !== null || this.child.pid === undefined;
  }

  /** Resolves when `onLine` has been called for everything that the node has done so far. */
  async readOutput() {
    if (!this.hasEnded && !this.isStopping) await this.marks.next();
  }

  /** Sets whether the process keeps this program running. */
  hold(isHeld) {
    // Under Bun, the input has no such methods.
    for (const part of [this.child, this.child.stdin, this.child.stdout, this.child.stderr]) part[isHeld ? 'ref' : 'unref']?.();
  }

  /** Returns the accounts and the chain that the node has written. Blocks the event loop until the node has started. */
  startedSync() {
    for (const end = now() + START_LIMIT_MS; now() < end; pause(5)) {
      try {
        return JSON.parse(readFileSync(this.accountsFile, 'utf8'));
      } catch {
        // The file is missing or incomplete until the node has started.
        try {
          process.kill(this.child.pid, 0);
        } catch {
          break;
        }
      }
    }
    throw new Error('praline has not started; await its first answer for the reason');
  }

  signal(name) {
    this.child.kill(name);
  }

  /** Stops the process, with SIGKILL if it does not stop in time. */
  async stop() {
    this.isStopping = true;
    if (this.hasEnded) return this.ended;
    this.hold(true);
    if (process.platform === 'win32') {
      // Every signal kills a process there.
      this.child.stdin.end();
    } else {
      this.signal('SIGTERM');
      // A suspended process must be resumed before it handles another signal.
      this.signal('SIGCONT');
    }
    const timer = setTimeout(() => this.signal('SIGKILL'), this.dumps ? DUMP_LIMIT_MS : STOP_LIMIT_MS);
    const end = await this.ended;
    clearTimeout(timer);
    return end;
  }

  /** Kills the process, as in a crash. */
  async kill() {
    this.isStopping = true;
    if (!this.hasEnded) this.signal('SIGKILL');
    return this.ended;
  }
}

module.exports = { NodeProcess, makeFolder, removeFolder };
