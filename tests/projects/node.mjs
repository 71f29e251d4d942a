// Starts the program under test for one test.

import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { praline, start } from '../clients/lib/serve.mjs';

/** @typedef {import('node:test').TestContext} Test */

/** Returns a directory that ends with the test. */
export function temporary(/** @type {Test} */ t) {
  const folder = mkdtempSync(join(tmpdir(), 'praline-tools-'));
  t.after(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  return folder;
}

/** Returns a link to the program with another name. */
export function linkAs(/** @type {Test} */ t, /** @type {string} */ name) {
  const link = join(temporary(t), name);
  symlinkSync(praline, link);
  return link;
}

/** Returns a client whose errors have `code` and `data`. */
export function clientOf(/** @type {string} */ url) {
  /** @type {(call: {method: string, params?: unknown[]}) => Promise<any>} */
  const request = async ({ method, params = [] }) => {
    const response = await fetch(url, { method: 'POST', body: JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }) });
    const { result, error } = /** @type {any} */ (await response.json());
    if (error) throw Object.assign(new Error(error.message), error);
    return result;
  };
  return { url, request, call: (/** @type {string} */ method, /** @type {unknown[]} */ ...params) => request({ method, params }) };
}

/**
 * Starts nodes on free ports, and returns a client of the first, with those of all.
 *
 * @param {Test} t
 * @param {string[]} flags
 */
export async function startNode(t, flags, { command = praline, count = 1, cwd = process.cwd() } = {}) {
  const program = start(command, ['--port', '0', '--write-timeout', '30000', ...flags], { cwd });
  t.after(() => program.stop());
  await program.until(/Listening on \S+\n/g, count);
  const all = [...program.output.matchAll(/Listening on (\S+)/g)].map(([, address]) => clientOf(`http://${address}`));
  return { ...all[0], all, program };
}
