// Measures how exact coverage and stack traces are. The same seeded calls go to anvil with a build that has markers, and to the
// node with each ordinary build. Each round deploys the contracts again, and is judged by itself.
//
// PRALINE_COVERAGE_SETS    names of sets.mjs or Solidity files, separated by commas (default: see `sets`)
// PRALINE_COVERAGE_BUILDS  of `plain,optimizer,viaIR` (default: the first two; the last takes half a minute to compile)
// PRALINE_COVERAGE_SHOW    prints each mistake
// PRALINE_COVERAGE_SEED, PRALINE_COVERAGE_ROUNDS

import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { test } from 'node:test';
import { rpc } from '../../clients/lib/nodes.mjs';
import { foundry, start } from '../../clients/lib/serve.mjs';
import { startNode, temporary } from '../node.mjs';
import { compile, publicationOf, sourcesOf } from './build.mjs';
import { callsOf, contractsOf } from './calls.mjs';
import { originsOf, verdictOf } from './failures.mjs';
import { idsOf, withMarkers } from './markers.mjs';
import { FALSELY_COVERED_MAX, add, describe, emptyScore, hitsOf, percentages } from './score.mjs';
import { setOf } from './sets.mjs';

/** @typedef {import('./calls.mjs').Call} Call */
/** @typedef {{call: (method: string, ...params: unknown[]) => Promise<any>}} Client */

const { env } = process;
const sets = (env.PRALINE_COVERAGE_SETS ?? 'tokens,uniswap,drawn-1,merged,flow-4,flow-5,flow-30,flow-1142,flow-2072,flow-3141').split(',');
const builds = (env.PRALINE_COVERAGE_BUILDS ?? 'plain,optimizer').split(',');
const [seed, rounds] = [env.PRALINE_COVERAGE_SEED ?? '1', Number(env.PRALINE_COVERAGE_ROUNDS ?? 2)];

/** In percent: the judged statements of all. */
const JUDGED_MIN = { plain: 97, optimizer: 97, viaIR: 80 };
const FAILURES_PER_ROUND_MIN = 50;
const NAMES = { plain: 'without the optimizer', optimizer: 'with the optimizer', viaIR: 'with viaIR' };
const GAS = 100_000_000;
const FLAGS = ['--hardfork', 'prague', '--disable-code-size-limit', '--gas-limit', `${GAS}`, '--timestamp', '1700000000'];

const selectorOf = (/** @type {string | undefined} */ data) => (data ?? '0x').slice(0, 10);
const requestOf = (/** @type {Call} */ { from, to, data, value }) => ({ from, to, data, value, gas: `0x${GAS.toString(16)}` });

/** Sends a transaction, and returns its receipt. */
async function send(/** @type {Client} */ node, /** @type {Call} */ call) {
  return node.call('eth_sendTransactionSync', requestOf(call));
}

/** Returns for each round how often each marker ran, and where each call has failed. */
async function truthOf(/** @type {import('node:test').TestContext} */ t, /** @type {Record<string, any>} */ contracts, /** @type {number} */ calls) {
  const program = start(foundry('anvil'), ['--port', '0', ...FLAGS]);
  t.after(() => program.stop());
  await program.until(/Listening on \S+\n/g);
  const url = `http://${/Listening on (\S+)/.exec(program.output)?.[1]}`;
  /** @type {Client} */
  const anvil = { call: (method, ...params) => rpc(url, method, params) };
  await anvil.call('anvil_setBlockTimestampInterval', 1);
  const truths = [];
  for (let round = 0; round < rounds; round += 1) {
    const [counts, failures] = [new Map(), []];
    const count = (/** @type {any} */ frame) => {
      for (const id of idsOf(frame)) counts.set(id, (counts.get(id) ?? 0) + 1);
      frame.calls?.forEach(count);
    };
    for (const call of callsOf(contracts, { seed, round, count: calls })) {
      const trace = call.isView
        ? await anvil.call('debug_traceCall', requestOf(call), 'latest', { tracer: 'callTracer' })
        : await anvil.call('debug_traceTransaction', (await send(anvil, call)).transactionHash, { tracer: 'callTracer' });
      count(trace);
      failures.push(trace.error && { selector: selectorOf(trace.output), origins: originsOf(trace) });
    }
    truths.push({ counts, failures });
  }
  return truths;
}

/** Runs a call, and returns its stack trace if it fails. */
async function failureOf(/** @type {Client} */ node, /** @type {Call} */ call) {
  if (call.isView) return node.call('eth_call', requestOf(call), 'latest').then(() => null, () => node.call('debug_stackTrace', requestOf(call)));
  const { status, transactionHash } = await send(node, call);
  return status === '0x1' ? null : node.call('debug_stackTrace', transactionHash);
}

for (const name of sets) {
  test(`the reports on ${name} agree with markers`, async (t) => {
    const set = setOf(name);
    const path = basename(set.file);
    const sources = Object.fromEntries(Object.entries(set.sources ?? sourcesOf(set.file)).map(([own, text]) => [own, set.edit(text)]));
    const chosen = Object.keys(set.builds).filter((build) => set.isSmall || builds.includes(build));
    if (chosen.length === 0) return t.skip('it has none of these builds');
    const { marked, markers } = withMarkers(sources, await compile(set, sources));
    const truths = await truthOf(t, contractsOf(await compile(set, marked, set.builds.plain ?? set.builds.optimizer), path, sources[path]), set.calls);

    for (const build of chosen) {
      await t.test(NAMES[build], async (inner) => {
        const show = (/** @type {string} */ text) => env.PRALINE_COVERAGE_SHOW && inner.diagnostic(text);
        const output = await compile(set, sources, set.builds[build]);
        const contracts = contractsOf(output, path, sources[path]);
        const node = await startNode(inner, ['--nodes', '1', '--no-artifacts', '--coverage', ...FLAGS], { cwd: temporary(inner) });
        await node.call('anvil_setBlockTimestampInterval', 1);
        await node.call('cluster_publish', publicationOf(output, sources));
        const [scores, frames] = [{ statements: emptyScore(), branches: emptyScore() }, { exact: 0, vague: 0, wrong: 0 }];
        for (const [round, { counts, failures }] of truths.entries()) {
          for (const [index, call] of callsOf(contracts, { seed, round, count: set.calls }).entries()) {
            const failure = await failureOf(node, call);
            const selector = failure ? selectorOf(failure.data) : undefined;
            assert.equal(selector, failures[index]?.selector, `a call ends alike with and without markers: ${call.data} ${failure?.text}`);
            if (!failure || set.isSmall) continue;
            const ran = failures[index].origins.map((/** @type {number[]} */ ids) => ids.map((id) => markers[id]));
            const verdict = verdictOf(failure.frames[0], ran, markers, (failure.data ?? '0x') !== '0x');
            frames[verdict] += 1;
            const last = ran.at(-1).at(-1);
            if (verdict !== 'exact') show(`${verdict} frame, after ${last?.path}:${last?.lines}: ${failure.text.replaceAll("\n", "")}`);
          }
          const report = await node.call('cluster_coverage', { include: ['dependencies', 'tests'], reset: true });
          assert.deepEqual(report.builds, [NAMES[build]]);
          const countOf = (/** @type {number} */ id) => counts.get(id) ?? 0;
          markers.forEach((marker, id) => {
            if (!('start' in marker || 'branch' in marker)) return;
            const [kind, hits] = ['start' in marker ? 'statements' : 'branches', hitsOf(report, marker)];
            const truth = marker.rest?.map(countOf).reduce((rest, count) => rest - count) ?? countOf(id);
            add(scores[kind], truth, hits);
            if (hits === undefined || hits > 0 !== truth > 0) show(`${kind} ${marker.path}:${marker.lines[0]} ran ${truth > 0}, shown ${hits && 1}`);
          });
        }
        for (const [kind, score] of Object.entries(scores)) inner.diagnostic(`${kind}: ${describe(score, rounds)}`);
        assert.deepEqual([scores.statements.missed, scores.branches.missed], [0, 0], 'nothing that ran is shown as missed');
        const { falselyCovered, judged } = percentages(scores.statements);
        if (set.isExact) assert.deepEqual([scores.statements.exact, falselyCovered], [scores.statements.ran, 0]);
        if (set.isSmall) return;
        inner.diagnostic(`top frames: ${frames.exact} exact, ${frames.vague} with less detail, ${frames.wrong} wrong`);
        assert.ok(falselyCovered <= FALSELY_COVERED_MAX && judged >= JUDGED_MIN[build], describe(scores.statements, rounds));
        assert.ok(frames.wrong === 0 && frames.exact + frames.vague >= FAILURES_PER_ROUND_MIN * rounds, JSON.stringify(frames));
      });
    }
  });
}
