// Runs anvil or Praline on a new chain for one measurement.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts, start } from '../../tests/clients/lib/serve.mjs';
import { rpc } from '../growth/node.mjs';

/** Long enough for valgrind on a busy machine. */
const START_MS_MAX = 300_000;

/**
 * Starts a command in a temporary directory, runs an action once the server responds, and removes both.
 * @template T
 * @param {string[]} command
 * @param {(server: {url: string, pid: number, folder: string}) => Promise<T>} action
 */
export async function withServer([program, ...flags], action) {
  const folder = mkdtempSync(join(tmpdir(), 'praline-everyday-'));
  const port = await freePorts(3);
  const url = `http://127.0.0.1:${port}`;
  // anvil writes old states below HOME, and valgrind its pipes below TMPDIR.
  const env = { ...process.env, HOME: folder, TMPDIR: folder };
  const server = start(program, [...flags, '--port', `${port}`, '--gas-limit', '200000000'], { cwd: folder, env });
  try {
    const deadline = Date.now() + START_MS_MAX;
    while (!(await rpc(url, 'eth_blockNumber').catch(() => false))) {
      const hasEnded = await Promise.race([server.ended, sleep(100)]);
      if (hasEnded || Date.now() > deadline) throw new Error(`${program} does not start: ${server.output}`);
    }
    return await action({ url, pid: Number(server.child.pid), folder });
  } finally {
    server.child.kill('SIGKILL');
    await server.ended;
    rmSync(folder, { recursive: true, force: true });
  }
}
