// Runs a build that logs on anvil, and records what happens in each frame. It is cached.
//
// A frame is `{selector, isCreation, hasFailed, entries}`. An entry is `{site, value?}`, or has the
// `kind` of a row: a call, which is a frame; an event; or a write.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { rpc } from '../../clients/lib/nodes.mjs';
import { foundry, start } from '../../clients/lib/serve.mjs';
import { cached } from './build.mjs';
import { valueOf } from './types.mjs';

const GAS = 100_000_000;
export const FLAGS =
  `--hardfork prague --disable-code-size-limit --gas-limit ${GAS} --timestamp 1700000000`.split(
    ' ',
  );

/** Sends calls as transactions, and returns what `inspect` finds for each receipt. */
export async function sendAll(node, calls, inspect, gas = GAS) {
  await node.call('anvil_setBlockTimestampInterval', 1);
  const found = [];
  for (const { from, to, data, value } of calls) {
    const request = { from, to, data, value, gas: `0x${gas.toString(16)}` };
    found.push(await inspect(await node.call('eth_sendTransactionSync', request)));
  }
  return found;
}

/**
 * Returns the writes and events of a trace's steps, by the number of calls that have begun before
 * them. The steps have no stack, which would make them ten times as large, so a slot is only known
 * if it has changed.
 */
function effectsOf(steps) {
  const [effects, storages] = [[[]], []];
  for (const { op, depth, storage } of steps) {
    storages.length = depth + 1;
    if (/^(\w*CALL|CALLCODE|CREATE2?)$/.test(op)) effects.push([]);
    else if (op.startsWith('LOG')) effects.at(-1).push({ kind: 'event', depth });
    else if (op === 'SSTORE') {
      const changed = Object.entries(storage ?? {}).filter(
        ([slot, word]) => storages[depth]?.[slot] !== word,
      );
      const [slot, after] =
        changed.length === 1 ? changed[0].map((word) => `0x${word.slice(-64)}`) : [];
      effects.at(-1).push({ kind: 'write', depth, slot, after });
    }
    if (storage) storages[depth] = storage;
  }
  return effects;
}

function frameOf(trace, sites, effects, depth = 1) {
  const entries = [];
  const takeEffects = () => {
    while (effects[0]?.[0]?.depth === depth) entries.push(effects[0].shift());
  };
  let [memory, isRestoring] = ['0x', false];
  for (const call of trace.calls ?? []) {
    if (call.type === 'SELFDESTRUCT') continue;
    takeEffects();
    effects.shift();
    if (isRestoring) isRestoring = false;
    else if (/^0x0+c0ffe.$/.test(call.to)) {
      const site = Number(call.gas) >> 1;
      isRestoring = Number(call.gas) % 2 === 1;
      if (site === 0) memory = call.input;
      else
        entries.push({
          site,
          value: valueOf(sites[site], { words: call.input, memory, calldata: trace.input }),
        });
    } else entries.push(frameOf(call, sites, effects, depth + 1));
  }
  takeEffects();
  const [selector, isCreation] = [trace.input.slice(2, 10), trace.type.startsWith('CREATE')];
  return { kind: 'call', selector, isCreation, hasFailed: Boolean(trace.error), entries };
}

/** The varied run has other code and other gas. */
async function record(calls, sites, isVaried) {
  const program = start(foundry('anvil'), ['--port', '0', ...FLAGS]);
  try {
    await program.until(/Listening on \S+\n/g);
    const url = `http://${/Listening on (\S+)/.exec(program.output)[1]}`;
    const call = (method, ...params) => rpc(url, method, params);
    // A delegation makes logging cost more, which reveals the values that measure gas.
    await call('anvil_setCode', `0x${'c0ffef'.padStart(40, '0')}`, `0xef0100${'12'.repeat(20)}`);
    let index = 0;
    const inspect = async ({ transactionHash: hash, contractAddress: created, blockNumber }) => {
      const { isView, ...request } = calls[index++];
      const trace = await call('debug_traceTransaction', hash, { tracer: 'callTracer' });
      if (isVaried && created)
        await call('anvil_setCode', created, `${await call('eth_getCode', created, 'latest')}00`);
      if (isVaried || isView) return frameOf(trace, sites, []);
      // Anvil has the steps of a mined transaction only if it keeps those of all.
      const { timestamp: time, parentHash } = await call(
        'eth_getBlockByNumber',
        blockNumber,
        false,
      );
      const options = { disableStack: true, blockOverrides: { number: blockNumber, time } };
      const { structLogs } = await call('debug_traceCall', request, parentHash, options);
      const effects = effectsOf(structLogs);
      const frame = frameOf(trace, sites, effects);
      assert.deepEqual(effects, [[]], 'the steps have the calls of the transaction');
      return frame;
    };
    if (!isVaried) return await sendAll({ call }, calls, inspect);
    const varied = calls.map((one) => ({
      ...one,
      data: one.data.replaceAll('62c0ffee', '62c0ffef'),
    }));
    return await sendAll({ call }, varied, inspect, GAS - 77_777);
  } finally {
    await program.stop();
  }
}

function common(value, other) {
  if (!Array.isArray(value)) return value === other ? value : null;
  return value.length === other?.length ? value.map((item, at) => common(item, other[at])) : null;
}

/** Forgets the values that differ in another run. Returns whether both runs took the same path. */
function keepStable(frame, other) {
  const entries = frame.entries.filter(({ site, kind }) => site || kind === 'call');
  return (
    entries.length === other.entries.length &&
    entries.every((entry, at) => {
      if (entry.site !== other.entries[at].site) return false;
      if (!entry.site) return keepStable(entry, other.entries[at]);
      entry.value = common(entry.value, other.entries[at].value);
      return true;
    })
  );
}

/**
 * Returns the frame of each call. What follows from the code itself or from the gas, such as an
 * address of CREATE2, is `null`. So is a whole call if its path depends on that.
 */
export function recordingOf(calls, sites) {
  const readers = ['recording.mjs', 'types.mjs'].map((file) =>
    readFileSync(new URL(file, import.meta.url), 'utf8'),
  );
  return cached(JSON.stringify([readers, calls, sites]), async () => {
    const [first, second] = [await record(calls, sites, false), await record(calls, sites, true)];
    return JSON.stringify(first.map((frame, at) => (keepStable(frame, second[at]) ? frame : null)));
  });
}
