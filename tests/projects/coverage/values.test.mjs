// Compares the arguments and results in `debug_callTree` with those of a build that logs them on anvil. It reads the
// variables of accuracy.test.mjs.

import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { test } from 'node:test';
import { rpc } from '../../clients/lib/nodes.mjs';
import { foundry, start } from '../../clients/lib/serve.mjs';
import { startNode, temporary } from '../node.mjs';
import { compile, publicationOf, sourcesOf } from './build.mjs';
import { callsOf, contractsOf } from './calls.mjs';
import { loggedCalls, withLogs } from './logged.mjs';
import { setOf } from './sets.mjs';

const { env } = process;
const sets = (env.PRALINE_COVERAGE_SETS ?? 'tokens,drawn-1,flow-4,flow-5,flow-30').split(',');
const builds = (env.PRALINE_COVERAGE_BUILDS ?? 'plain,optimizer').split(',');
const GAS = 100_000_000;
const FLAGS = ['--hardfork', 'prague', '--disable-code-size-limit', '--gas-limit', `${GAS}`, '--timestamp', '1700000000'];
/** The percentage of value-type arguments that must be shown. */
const SHOWN_MIN = { plain: 90, optimizer: 90, viaIR: 0 };

/** Sends the set's calls, and returns what `inspect` finds for each. */
async function run(node, contracts, set, inspect, edit = (request) => request) {
  await node.call('anvil_setBlockTimestampInterval', 1);
  const found = [];
  for (const { from, to, data, value } of callsOf(contracts, { seed: env.PRALINE_COVERAGE_SEED ?? '1', round: 0, count: Math.max(set.calls, 40) })) {
    const receipt = await node.call('eth_sendTransactionSync', edit({ from, to, data, value, gas: `0x${GAS.toString(16)}` }));
    found.push(await inspect(receipt.transactionHash));
  }
  return found;
}

async function logsOnAnvil(contracts, set, functions, edit) {
  const program = start(foundry('anvil'), ['--port', '0', ...FLAGS]);
  await program.until(/Listening on \S+\n/g);
  const anvil = { call: (method, ...params) => rpc(`http://${/Listening on (\S+)/.exec(program.output)[1]}`, method, params) };
  // A delegation makes logging cost more in the varied run, which reveals the values that measure gas.
  await anvil.call('anvil_setCode', `0x${'c0ffef'.padStart(40, '0')}`, `0xef0100${'12'.repeat(20)}`);
  const inspect = async (hash) => loggedCalls(await anvil.call('debug_traceTransaction', hash, { tracer: 'callTracer' }), functions);
  return run(anvil, contracts, set, inspect, edit).finally(() => program.stop());
}

/** Some values follow from the code itself or from the gas, such as an address of CREATE2. A second run with other code and gas finds them. */
async function truthOf(contracts, set, functions) {
  const varied = (request) => ({ ...request, data: request.data.replaceAll('62c0ffee', '62c0ffef'), gas: `0x${(GAS - 77_777).toString(16)}` });
  const [first, second] = [await logsOnAnvil(contracts, set, functions), await logsOnAnvil(contracts, set, functions, varied)];
  assert.ok(second.flat().length > first.flat().length / 2, 'the varied run has logged its calls');
  return first.map((calls, transaction) => calls.map((call, index) => {
    const stable = (key) => call[key].map((word, at) => (word === second[transaction][index]?.[key][at] ? word : null));
    return { ...call, arguments: stable('arguments'), results: stable('results') };
  }));
}

/** Returns whether a shown value is what a word means in the type that the compiler has given it. */
function isRight({ value, type: shownType }, word, type) {
  if (value === undefined || word === null) return true;
  if (word === undefined) return false;
  const elementary = /^(uint|int|bytes|bool|address)(\d*)\b/;
  const [, base, size] = elementary.exec(type) ?? elementary.exec(shownType);
  const meaning = {
    uint: () => BigInt.asUintN(Number(size), word),
    int: () => BigInt.asIntN(Number(size), word),
    bytes: () => word >> BigInt(256 - 8 * size),
    bool: () => BigInt(word > 0n),
    address: () => BigInt.asUintN(160, word),
  };
  return BigInt(value) === meaning[base]();
}

const fits = (row, call) => row.function === call.name
  && row.arguments.every((slot, at) => isRight(slot, call.arguments[at], call.argumentTypes[at]))
  && row.results.every((slot, at) => isRight(slot, call.results[at], call.resultTypes[at]));

function judge(trees, truth) {
  const [wrong, counts] = [[], { calls: 0, values: 0, shown: 0, results: 0 }];
  for (const [transaction, rows] of trees.entries()) {
    // Each logged call confirms one row. With `viaIR`, operands are evaluated in another order.
    const unused = new Set(truth[transaction]);
    for (const row of rows.filter(({ kind }) => kind === 'function')) {
      const [shown, results] = [row.arguments, row.results].map((slots) => slots.filter(({ unknown }) => !unknown).length);
      counts.calls += 1;
      counts.values += row.arguments.filter(({ unknown }) => !unknown?.includes('refers to')).length;
      counts.shown += shown;
      counts.results += results;
      if (shown + results > 0 && row.function !== 'constructor' && !unused.delete([...unused].find((call) => fits(row, call)))) {
        const namesakes = truth[transaction].filter((call) => call.name === row.function);
        wrong.push(`${transaction}: ${row.text}, logged: ${namesakes.slice(0, 3).map((call) => `(${call.arguments}) ${call.results}`).join('; ')}`);
      }
    }
  }
  return { wrong, counts };
}

for (const name of sets) {
  test(`${name}: the call tree shows no wrong value`, async (t) => {
    const set = setOf(name);
    const sources = Object.fromEntries(Object.entries(set.sources ?? sourcesOf(set.file)).map(([path, text]) => [path, set.edit(text)]));
    const contractsIn = (output) => contractsOf(output, basename(set.file), sources[basename(set.file)]);
    const { logged, functions } = withLogs(sources, await compile(set, sources));
    const truthFor = async (settings) => truthOf(contractsIn(await compile(set, logged, settings)), set, functions);
    const truth = await truthFor(set.builds.plain ?? set.builds.optimizer);
    for (const build of Object.keys(set.builds).filter((one) => set.isSmall || builds.includes(one))) {
      await t.test(build, async (inner) => {
        const output = await compile(set, sources, set.builds[build]);
        const node = await startNode(inner, ['--nodes', '1', '--no-artifacts', ...FLAGS], { cwd: temporary(inner) });
        await node.call('cluster_publish', publicationOf(output, sources));
        const trees = await run(node, contractsIn(output), set, async (hash) => (await node.call('debug_callTree', hash)).rows);
        let { wrong, counts } = judge(trees, truth);
        // If an operand reverts, the order of evaluation decides which calls have run. A build with `viaIR` is slow, so it is the second choice.
        if (wrong.length > 0 && build === 'viaIR') ({ wrong, counts } = judge(trees, await truthFor(set.builds.viaIR)));
        inner.diagnostic(`${name} ${build}: ${counts.calls} calls, ${counts.shown} of ${counts.values} value-type arguments and ${counts.results} results shown, ${wrong.length} calls wrong`);
        assert.equal(wrong.length, 0, wrong.slice(0, 6).join('\n'));
        if (!set.isSmall) assert.ok(counts.shown > 0 && 100 * counts.shown >= SHOWN_MIN[build] * counts.values);
      });
    }
  });
}
