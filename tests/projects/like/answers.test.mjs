// Compares the whole answers of `--like anvil` with those of the real anvil, for every method that anvil has: keys, types, letter case,
// nulls and error codes. Each difference must have a reason in allowed.mjs, and each entry there must still be needed.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { foundry, praline, root } from '../../clients/lib/serve.mjs';
import { ALLOWED } from './allowed.mjs';
import { likeness, methodsOf, requesterOf, withPair } from './nodes.mjs';
import { SAMPLES, responsesOf } from './samples.mjs';

const LISTED = [...readFileSync(join(root, 'docs/rpc.md'), 'utf8').matchAll(/^\| `([a-z0-9]+_\w+)` \|/gm)].map(([, method]) => method);

/** Describes a value without the digits that differ between two chains. */
function formOf(value) {
  if (value === undefined) return 'absent';
  if (Array.isArray(value)) return value.length > 0 ? 'list' : 'empty list';
  if (typeof value === 'number' || (typeof value === 'object' && value !== null)) return typeof value;
  if (!/^(0x[\da-f]+|[\da-f]{64})$/i.test(value)) return JSON.stringify(value).replace(/\d+/g, 'N');
  const kind = { 42: 'address', 64: 'bare word' }[value.length] ?? 'hex';
  return /[A-F]/.test(value) ? `checksummed ${kind}` : kind;
}

function* differences(path, theirs, ours) {
  // anvil takes the order of an access list from a hash map.
  if (path.endsWith('.accessList')) for (const list of [theirs, ours]) list?.sort((a, b) => a.address.localeCompare(b.address));
  if (formOf(theirs) !== formOf(ours)) yield `${path} is ${formOf(theirs)}, here ${formOf(ours)}`;
  else if (formOf(theirs) === 'list') for (const [index, item] of theirs.slice(0, ours.length).entries()) yield* differences(`${path}[]`, item, ours[index]);
  else if (formOf(theirs) === 'object') for (const key of Object.keys({ ...theirs, ...ours })) yield* differences(`${path}.${key}`, theirs[key], ours[key]);
}

function compareResponses(name, theirs, ours) {
  // Praline need not refuse what anvil refuses, but a revert is an answer.
  if (theirs.error && theirs.error.code !== 3 && !ours.error) return [];
  if (theirs.error?.code !== ours.error?.code) {
    const outcome = ({ error, result }) => (error ? `error ${error.code} (${error.message})` : formOf(result));
    return [`${name}: ${outcome(theirs)}, here ${outcome(ours)}`];
  }
  return [...differences(`${name}: result`, theirs.result, ours.result), ...differences(`${name}: data`, theirs.error?.data, ours.error?.data)];
}

const compareLines = (name, theirs, ours) => {
  const forms = (text) => text.split('\n').map((line) => line.replace(/\b(0x)?[\da-f]+\b|\d+/gi, 'N').trim());
  return forms(theirs).filter((line) => !forms(ours).includes(line)).map((line) => `${name}: no line ${JSON.stringify(line)}`);
};

test('each answer differs from that of anvil only for a listed reason', async (t) => {
  const methods = await methodsOf('anvil', [...new Set(LISTED)]);
  assert.ok(methods.length > 150, `${methods.length} methods`);

  const version = (program, ...flags) => execFileSync(program, [...flags, '--version'], { encoding: 'utf8' });
  const found = new Set(compareLines('--version', version(foundry('anvil')), version(praline, '--like', 'anvil')));
  for (const method of methods) if (!SAMPLES.some((sample) => sample.method === method && !sample.prepares)) found.add(`${method}: no sample`);
  const network = await likeness('anvil', ['--chain-id', '777']);
  t.after(network.stop);
  for (const flags of [[], ['--fork-url', `${network.url}/v2/key`, '--chain-id', '31337', '--no-storage-caching']]) {
    const compareAll = async (servers) => {
      for (const line of compareLines('startup', ...servers.map((server) => server.banner))) found.add(line);
      const [theirs, ours] = await Promise.all(servers.map((server) => responsesOf(server, methods, network.url)));
      for (const [name, response] of theirs) for (const line of compareResponses(name, response, ours.get(name))) found.add(line);
      t.diagnostic(`${theirs.size} requests of ${methods.length} methods`);
    };
    await withPair('anvil', compareAll, flags);
  }
  const patterns = Object.values(ALLOWED).flat();
  const unexplained = [...found].filter((line) => !patterns.some((pattern) => pattern.test(line)));
  assert.ok(unexplained.length === 0, `\n${unexplained.join('\n')}`);
  assert.deepEqual(patterns.filter((pattern) => ![...found].some((line) => pattern.test(line))), [], 'each allowed difference exists');
});

test("newer methods answer for unknown items as the source of Foundry's main branch does", async (t) => {
  const node = await likeness('anvil', []);
  t.after(node.stop);
  const [request, hash] = [requesterOf(node), `0x${'11'.repeat(32)}`];
  assert.equal(await request({ method: 'trace_get', params: [hash, ['0x0']] }), null);
  assert.equal(await request({ method: 'trace_transactionOpcodeGas', params: [hash] }), null);
  assert.deepEqual(await request({ method: 'debug_getRawTransactions', params: ['0x99'] }), []);
  for (const method of ['debug_getRawBlock', 'trace_blockOpcodeGas']) await assert.rejects(request({ method, params: ['0x99'] }), { message: 'Resource not found' });
});
