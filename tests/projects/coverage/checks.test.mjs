// Measures how many failed checks are explained, and verifies their values, names and origins. It
// reads the variables of accuracy.test.mjs. `PRALINE_COVERAGE_SHOW=all` prints every explanation.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { test } from 'node:test';
import { Interface } from 'ethers';
import { startNode, temporary } from '../node.mjs';
import { compile, publicationOf, sourcesOf } from './build.mjs';
import { callsOf, contractsOf } from './calls.mjs';
import { isExplained, verify } from './claims.mjs';
import { minimumsOf } from './minimums.mjs';
import { layoutsOf } from './namespaces.mjs';
import { failedFrames, sidesIn, withProbes } from './probes.mjs';
import { FLAGS, sendAll } from './recording.mjs';
import { setOf } from './sets.mjs';

const { env } = process;
const sets = (env.PRALINE_COVERAGE_SETS ?? 'checks,tokens').split(',');
const builds = (env.PRALINE_COVERAGE_BUILDS ?? 'plain,optimizer').split(',');
const seed = env.PRALINE_COVERAGE_SEED ?? '1';

/** The percentage of failed checks that must be explained, for a set without its own minimum. */
const EXPLAINED_MIN = { plain: 90, optimizer: 90, viaIR: 80 };
/** The percentage of the shown values that the manual claims to be verified, and its sets. */
const MANUAL = readFileSync(new URL('../../../docs/accuracy.md', import.meta.url), 'utf8');
const VERIFIED_MIN = Number(/(\d+) % of the named values/.exec(MANUAL)[1]);
const MANUAL_SETS = ['tokens', 'uniswap', 'morpho', 'solady', 'pools', 'governance', 'accounts'];
const total = { values: 0, verified: 0 };
/** A reader would not find the value behind a longer name. */
const NAME_MAX = 250;
const CHECKS = ['reason', 'customError', 'unknownError', 'panic', 'noReason'];

const serve = (t) =>
  startNode(t, ['--nodes', '1', '--no-artifacts', ...FLAGS], { cwd: temporary(t) });
const traceOf = (node, hash, tracer, tracerConfig) =>
  node.call('debug_traceTransaction', hash, { tracer, tracerConfig });

/** Sends the calls, and returns each failed check with all that is needed to verify it. */
async function failuresOf(node, calls, { output, layouts }) {
  const receipts = await sendAll(node, calls, (receipt) => receipt);
  const byName = (contracts) => Object.assign({}, ...Object.values(contracts));
  const accounts = await node.call('eth_accounts');
  const [names, changes, failures] = [new Map(), [], []];
  const learn = async (address) =>
    names.has(address) ||
    names.set(address, (await node.call('cluster_artifactAt', address))?.name);
  const abis = new Map(
    Object.entries(byName(output.contracts)).map(([name, { abi }]) => [name, new Interface(abi)]),
  );
  for (const [
    index,
    { transactionHash, blockNumber, status, contractAddress },
  ] of receipts.entries()) {
    if (contractAddress) await learn(contractAddress);
    if (status === '0x1') {
      const diff = await traceOf(node, transactionHash, 'prestateTracer', {
        diffMode: true,
        disableCode: true,
      });
      changes.push({ ...diff, writer: { transactionHash, blockNumber } });
      continue;
    }
    const trace = await node.call('debug_stackTrace', transactionHash);
    if (!CHECKS.includes(trace.kind)) continue;
    const all = failedFrames(await traceOf(node, transactionHash, 'callTracer'));
    // Two frames may have empty data by chance, so the stack trace says where the failure began.
    const frames = all.slice(0, all.findLastIndex(({ to }) => to === trace.frames[0].address) + 1);
    const context = frames.findLast(({ type }) => type !== 'DELEGATECALL');
    for (const { to } of [...frames, ...(frames.at(-1).calls ?? [])]) if (to) await learn(to);
    failures.push({
      ...trace,
      index,
      node,
      frames,
      context,
      changes: [...changes],
      isPanic: trace.kind === 'panic' && !trace.data.endsWith('01'),
      block: await node.call('eth_getBlockByNumber', blockNumber, false),
      layout: byName(layouts.contracts)[names.get(context.to)]?.storageLayout,
      abiOf: (address) => abis.get(names.get(address)),
      addressOf: (text) =>
        accounts[text.replace('Account ', '')] ??
        [...names].find(([, name]) => name === text)?.[0] ??
        text,
    });
  }
  return failures;
}

for (const name of sets) {
  test(`the failed checks of ${name} are explained`, async (t) => {
    const set = setOf(name);
    const main = basename(set.file);
    const sources = Object.fromEntries(
      Object.entries(set.sources ?? sourcesOf(set.file)).map(([path, text]) => [
        path,
        set.edit(text),
      ]),
    );
    const callsTo = (output) =>
      callsOf(contractsOf(output, main, sources[main]), { seed, round: 0, count: set.calls });
    const layouts = await layoutsOf(set, sources);
    const { probed, sides } = withProbes(sources, layouts);
    const probedCalls = callsTo(
      await compile(set, probed, set.builds.plain ?? set.builds.optimizer),
    );
    const prober = await serve(t);
    const truths = await sendAll(
      prober,
      probedCalls,
      ({ transactionHash, status }) =>
        status === '0x0' && traceOf(prober, transactionHash, 'callTracer'),
    );

    for (const build of Object.keys(set.builds).filter(
      (one) => set.isSmall || builds.includes(one),
    )) {
      await t.test(build, async (inner) => {
        const [output, node] = [await compile(set, sources, set.builds[build]), await serve(inner)];
        await node.call('cluster_publish', publicationOf(output, sources));
        const failures = await failuresOf(node, callsTo(output), { output, layouts });
        const [counts, wrong, shown] = [
          { explained: 0, values: 0, verified: 0 },
          new Map(),
          new Map(),
        ];
        for (const failure of failures) {
          failure.sides = sidesIn(
            failedFrames(truths[failure.index])[failure.frames.length - 1] ?? {},
            sides,
          );
          const [cause, place] = failure.text.split('\n');
          const text = `${cause}${place}\n${failure.check?.text}`;
          for (const value of failure.check?.values ?? []) {
            assert.ok(value.name.length <= NAME_MAX, text);
            const complain = ({ message }) =>
              !wrong.set(place, `${value.name}: ${message}\n${text}`);
            counts.verified += Number(await verify(value, failure).catch(complain));
            // A value that only has a role claims nothing that could be looked up.
            counts.values += Number(!/^(an?|the) /.test(value.name));
          }
          counts.explained += Number(isExplained(failure));
          if (!isExplained(failure)) shown.set(`!${place}`, `not explained: ${text}`);
          else if (env.PRALINE_COVERAGE_SHOW === 'all') shown.set(place, text);
        }
        if (env.PRALINE_COVERAGE_SHOW) shown.forEach((text) => inner.diagnostic(text));
        const summary = `${counts.explained} of ${failures.length} explained; ${counts.verified} of ${counts.values} values verified`;
        inner.diagnostic(summary);
        assert.ok(wrong.size === 0, [...wrong.values()].join('\n\n'));
        const checks = (100 * counts.explained) / failures.length;
        assert.ok(
          checks >= (minimumsOf(name, build, { checks }).checks ?? EXPLAINED_MIN[build]),
          summary,
        );

        total.values += counts.values;
        total.verified += counts.verified;
        const verified = (100 * counts.verified) / counts.values;
        assert.ok(verified >= (minimumsOf(name, build, {}).verified ?? VERIFIED_MIN), summary);
      });
    }
  });
}

if (MANUAL_SETS.every((name) => sets.includes(name))) {
  test('all sets together have the share of verified values that the manual claims', () => {
    const verified = Math.round((100 * total.verified) / total.values);
    assert.ok(verified >= VERIFIED_MIN, JSON.stringify(total));
  });
}
