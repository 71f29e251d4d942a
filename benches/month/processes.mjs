// The processes of a month: members of a cluster, or anvil, with their disk and memory. Linux only.

import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { foundry, freePorts, praline, root, start } from '../../tests/clients/lib/serve.mjs';
import { rpc } from '../growth/node.mjs';

/** The time limit of each wait. */
const PATIENCE_MS = 300_000;

const folders = mkdtempSync(join(tmpdir(), 'praline-month-'));
process.once('exit', () => rmSync(folders, { recursive: true, force: true, maxRetries: 5 }));

/**
 * Waits until a condition holds.
 * @param {string} what
 * @param {() => Promise<unknown>} holds
 */
async function until(what, holds) {
  for (const end = Date.now() + PATIENCE_MS; !(await holds()); await sleep(5)) {
    if (Date.now() > end) throw new Error(`waited in vain until ${what}`);
  }
}

/**
 * Returns the bytes that a file or a directory takes, as `du` does.
 * @param {string} path
 * @returns {number}
 */
function allocated(path) {
  const found = statSync(path, { throwIfNoEntry: false });
  if (!found?.isDirectory()) return (found?.blocks ?? 0) * 512;
  return readdirSync(path).reduce((sum, name) => sum + allocated(join(path, name)), 0);
}

/** One process that serves a chain. */
export class Server {
  /** @type {ReturnType<typeof start> | undefined} */
  #program;
  #command;
  #data;

  /**
   * @param {number} port
   * @param {string[]} command
   * @param {string} data The directory that it writes to.
   */
  constructor(port, command, data) {
    this.url = `http://127.0.0.1:${port}`;
    this.#command = command;
    this.#data = data;
  }

  /** Starts the process, and waits until it has the cluster's newest block. */
  async start() {
    const [path, ...flags] = this.#command;
    const program = start(path, flags, { cwd: folders });
    this.#program = program;
    await until(`${this.url} responds`, () => {
      if (program.child.exitCode !== null || !program.child.pid) throw new Error(`${path} does not run: ${program.output}`);
      return this.call('eth_blockNumber').catch(() => false);
    });
    return this;
  }

  async kill() {
    this.#program?.child.kill('SIGKILL');
    await this.#program?.ended;
  }

  /**
   * @param {string} method
   * @param {unknown[]} params
   */
  call(method, ...params) {
    return rpc(this.url, method, params);
  }

  async head() {
    return Number(await this.call('eth_blockNumber'));
  }

  /** Returns the bytes of its directory, or of one file there. */
  diskBytes(file = '') {
    return allocated(join(this.#data, file));
  }

  memoryBytes() {
    return Number(this.#program?.residentKib()) * 1024;
  }
}

/**
 * Starts three members, each in a process of its own.
 * @param {number} keptBlocks
 * @param {number} logEntries The entries between two checkpoints of the log.
 * @param {string} hardfork
 */
export async function startCluster(keptBlocks, logEntries, hardfork) {
  const [port, data] = [await freePorts(6), mkdtempSync(join(folders, 'cluster-'))];
  let config = readFileSync(join(root, 'chain-config/cluster.toml'), 'utf8');
  config = config.replace(/^snapshot_interval_entries = \S+/m, `snapshot_interval_entries = ${logEntries}`);
  config = config.replace(/^# hardfork = \S+/m, `hardfork = "${hardfork}"`);
  for (const index of [0, 1, 2]) {
    config = config.replace(`127.0.0.1:${8545 + index}`, `127.0.0.1:${port + index}`);
    config = config.replace(`127.0.0.1:${30545 + index}`, `127.0.0.1:${port + 3 + index}`);
  }
  writeFileSync(join(data, 'cluster.toml'), config);
  const flags = ['--config', join(data, 'cluster.toml'), '--data-dir', data, '--keep-history', `${keptBlocks}`];
  const members = [0, 1, 2].map((index) => {
    const name = `node${index + 1}`;
    const command = [praline, 'node', '--node', name, '--silent', '--write-timeout', '60000', ...flags];
    return new Server(port + index, command, join(data, name)).start();
  });
  return Promise.all(members);
}

/** @param {string[]} flags */
export async function startAlone(flags) {
  const [port, data] = [await freePorts(1), mkdtempSync(join(folders, 'alone-'))];
  const command = [praline, '--nodes', '1', '--port', `${port}`, '--silent', '--data-dir', data, ...flags];
  return new Server(port, command, join(data, 'node1')).start();
}

/**
 * Starts anvil with the flags that bound its memory most. From Cancun on, each block adds slots and makes its next ones slower,
 * so that a month would take it half a day.
 * @param {number} keptBlocks
 */
export async function startAnvil(keptBlocks) {
  const [port, data] = [await freePorts(1), mkdtempSync(join(folders, 'anvil-'))];
  const pruning = ['--prune-history', '--transaction-block-keeper', `${keptBlocks}`];
  return new Server(port, [foundry('anvil'), '--port', `${port}`, '--silent', '--hardfork', 'shanghai', '--cache-path', data, ...pruning], data).start();
}
