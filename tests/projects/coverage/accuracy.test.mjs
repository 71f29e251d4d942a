// Measures how exact coverage is. The same seeded calls go to anvil with a build that has markers, and to the node with each
// ordinary build. Each round deploys the contracts again, and is judged by itself.
//
// PRALINE_COVERAGE_SETS    Solidity files, separated by commas; `solc` and packages are those beside each (default: sets/Tokens.sol)
// PRALINE_COVERAGE_BUILDS  of `plain,optimizer,viaIR` (default: the first two; the last takes half a minute to compile)
// PRALINE_COVERAGE_SEED, PRALINE_COVERAGE_ROUNDS

import assert from 'node:assert/strict';
import { basename, resolve } from 'node:path';
import { test } from 'node:test';
import { rpc } from '../../clients/lib/nodes.mjs';
import { foundry, start } from '../../clients/lib/serve.mjs';
import { startNode, temporary } from '../node.mjs';
import { BUILDS, MARKER, compile, publicationOf, sourcesOf, withMarkers } from './build.mjs';
import { callsOf, contractsOf } from './calls.mjs';
import { add, describe, emptyScore, hitsOf, percentages } from './score.mjs';

/** @typedef {import('./calls.mjs').Call} Call */
/** @typedef {{call: (method: string, ...params: unknown[]) => Promise<any>}} Client */

const { env } = process;
const sets = (env.PRALINE_COVERAGE_SETS ?? 'sets/Tokens.sol').split(',');
const builds = (env.PRALINE_COVERAGE_BUILDS ?? 'plain,optimizer').split(',');
const [seed, rounds] = [env.PRALINE_COVERAGE_SEED ?? '1', Number(env.PRALINE_COVERAGE_ROUNDS ?? 2)];
const CALLS = 300;

/** In percent: the statements judged rightly of the judged, and the judged of all. */
const FLOORS = { plain: { right: 99.8, judged: 97 }, optimizer: { right: 99, judged: 95 }, viaIR: { right: 96, judged: 85 } };
const NAMES = { plain: 'without the optimizer', optimizer: 'with the optimizer', viaIR: 'with viaIR' };
const GAS = 100_000_000;
const FLAGS = ['--hardfork', 'prague', '--disable-code-size-limit', '--gas-limit', `${GAS}`, '--timestamp', '1700000000'];

const requestOf = (/** @type {Call} */ { from, to, data, value }) => ({ from, to, data, value, gas: `0x${GAS.toString(16)}` });

/** Sends a transaction, and returns its receipt. */
async function send(/** @type {Client} */ node, /** @type {Call} */ call) {
  return node.call('eth_sendTransactionSync', requestOf(call));
}

/** Returns for each round how often each marker ran, and which calls succeeded. */
async function truthOf(/** @type {import('node:test').TestContext} */ t, /** @type {Record<string, any>} */ contracts) {
  const program = start(foundry('anvil'), ['--port', '0', ...FLAGS]);
  t.after(() => program.stop());
  await program.until(/Listening on \S+\n/g);
  const url = `http://${/Listening on (\S+)/.exec(program.output)?.[1]}`;
  /** @type {Client} */
  const anvil = { call: (method, ...params) => rpc(url, method, params) };
  await anvil.call('anvil_setBlockTimestampInterval', 1);
  const truths = [];
  for (let round = 0; round < rounds; round += 1) {
    const [counts, outcomes] = [new Map(), []];
    const count = (/** @type {any} */ { to, input, calls = [] }) => {
      if (to === MARKER) counts.set(Number(input), (counts.get(Number(input)) ?? 0) + 1);
      calls.forEach(count);
    };
    for (const call of callsOf(contracts, { seed, round, count: CALLS })) {
      const trace = call.isView
        ? await anvil.call('debug_traceCall', requestOf(call), 'latest', { tracer: 'callTracer' })
        : await anvil.call('debug_traceTransaction', (await send(anvil, call)).transactionHash, { tracer: 'callTracer' });
      count(trace);
      outcomes.push(!trace.error);
    }
    truths.push({ counts, outcomes });
  }
  return truths;
}

for (const set of sets) {
  test(`the coverage of ${basename(set)} agrees with markers`, async (t) => {
    const file = resolve(import.meta.dirname, set);
    const [path, sources] = [basename(file), sourcesOf(file)];
    // The slowest build runs beside the others.
    const slowest = compile(file, sources, BUILDS[builds.at(-1)]);
    const { marked, markers } = withMarkers(sources, await compile(file, sources, BUILDS.plain));
    const imported = markers.filter((marker) => 'start' in marker && marker.path !== path);
    assert.ok(imported.length >= 1000 || env.PRALINE_COVERAGE_SETS, `only ${imported.length} statements`);
    const truths = await truthOf(t, contractsOf(await compile(file, marked, {}), path, sources[path]));

    for (const build of builds) {
      await t.test(NAMES[build], async (inner) => {
        const output = await (build === builds.at(-1) ? slowest : compile(file, sources, BUILDS[build]));
        const contracts = contractsOf(output, path, sources[path]);
        const node = await startNode(inner, ['--nodes', '1', '--no-artifacts', '--coverage', ...FLAGS], { cwd: temporary(inner) });
        await node.call('anvil_setBlockTimestampInterval', 1);
        await node.call('cluster_publish', publicationOf(contracts, output, path, sources));
        const scores = { statements: emptyScore(), branches: emptyScore() };
        for (const [round, { counts, outcomes }] of truths.entries()) {
          const found = [];
          for (const call of callsOf(contracts, { seed, round, count: CALLS })) {
            const viewed = () => node.call('eth_call', requestOf(call), 'latest').then(() => true, () => false);
            found.push(call.isView ? await viewed() : (await send(node, call)).status === '0x1');
          }
          assert.deepEqual(found, outcomes, 'the same calls succeed with and without markers');
          const report = await node.call('cluster_coverage', { include: ['dependencies', 'tests'] });
          assert.deepEqual(report.builds, [NAMES[build]]);
          markers.forEach((marker, index) => add(scores['start' in marker ? 'statements' : 'branches'], counts.get(index) ?? 0, hitsOf(report, marker)));
          await node.call('debug_coverage', { reset: true });
        }
        for (const [name, score] of Object.entries(scores)) inner.diagnostic(`${name}: ${describe(score, rounds)}`);
        const { right, judged } = percentages(scores.statements);
        assert.ok(right >= FLOORS[build].right && judged >= FLOORS[build].judged, describe(scores.statements, rounds));
      });
    }
  });
}
