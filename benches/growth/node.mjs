// A node under measurement: its process, a cheap client, and its CPU time. Linux only.

import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts, praline, start } from '../../tests/clients/lib/serve.mjs';

// A node closes a connection that has been idle for two minutes, and a request at that moment would be lost.
const agent = new Agent({ keepAlive: true, timeout: 60_000 });
const folders = mkdtempSync(join(tmpdir(), 'praline-growth-'));
process.once('exit', () => rmSync(folders, { recursive: true, force: true }));

/**
 * Posts JSON, and returns the parsed response. `fetch` would take more time than the node.
 * @param {string} url
 * @param {unknown} body
 * @returns {Promise<any>}
 */
export function post(url, body) {
  return new Promise((resolve, reject) => {
    const options = { method: 'POST', agent, headers: { 'content-type': 'application/json' } };
    const sent = request(url, options, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (part) => (text += part));
      response.on('error', reject).on('end', () => resolve(JSON.parse(text)));
    });
    sent.on('error', reject).end(JSON.stringify(body));
  });
}

/**
 * Sends one call, and fails with its error.
 * @param {string} url
 * @param {string} method
 * @param {unknown[]} params
 */
export async function rpc(url, method, params = []) {
  const { result, error } = await post(url, { jsonrpc: '2.0', id: 1, method, params });
  if (error) throw new Error(`${method}: ${error.message}`);
  return result;
}

/**
 * Returns a process's CPU time so far. Its own counter has steps of 10 ms, so this is the sum over its threads.
 * @param {number | undefined} pid
 * @param {Map<string, number>} threads The nanoseconds of each thread that earlier calls have seen.
 */
export function threadsCpuMs(pid, threads) {
  const tasks = `/proc/${pid}/task`;
  for (const thread of readdirSync(tasks)) {
    try {
      threads.set(thread, Number.parseInt(readFileSync(`${tasks}/${thread}/schedstat`, 'utf8')));
    } catch {
      // An idle thread has ended, and keeps its last time.
    }
  }
  return [...threads.values()].reduce((sum, time) => sum + time, 0) / 1e6;
}

/** One node on disk. */
export class Node {
  /** @type {ReturnType<typeof start> | undefined} */
  #program;
  #folder = mkdtempSync(join(folders, 'node-'));
  #port;
  #flags;
  /** The nanoseconds of each thread that was seen. @type {Map<string, number>} */
  #threads = new Map();

  /**
   * @param {number} port
   * @param {string[]} flags
   */
  constructor(port, flags) {
    this.#port = port;
    this.#flags = flags;
    this.url = `http://127.0.0.1:${port}`;
  }

  /** @param {string[]} flags */
  static async start(flags = []) {
    const node = new Node(await freePorts(1), flags);
    await node.restart();
    return node;
  }

  /** Ends the process, if it runs, and starts it on the same data. */
  async restart() {
    await this.#program?.stop();
    const flags = ['--nodes', '1', '--silent', '--data-dir', 'data', '--write-timeout', '60000', ...this.#flags];
    const program = start(praline, ['--port', `${this.#port}`, ...flags], { cwd: this.#folder });
    this.#program = program;
    while (!(await this.call('eth_blockNumber').catch(() => false))) {
      if (program.child.exitCode !== null || !program.child.pid) throw new Error(`${praline} does not run: ${program.output}`);
      await sleep(20);
    }
  }

  /**
   * @param {string} method
   * @param {unknown[]} params
   */
  call(method, ...params) {
    return rpc(this.url, method, params);
  }

  /** Returns the CPU time so far. */
  cpuMs() {
    return threadsCpuMs(this.#program?.child.pid, this.#threads);
  }

  /** Waits until the node has written its archive, which it does once a second. */
  async rest() {
    await sleep(1100);
    for (let before = -Infinity; this.cpuMs() - before > 25; await sleep(200)) before = this.cpuMs();
  }

  async stop() {
    this.#program?.child.kill('SIGKILL');
    await this.#program?.ended;
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
