// Compares everything that `debug_callTree` states with what a build that logs does on anvil. It
// reads the variables of accuracy.test.mjs. `PRALINE_COVERAGE_SHOW` prints each wrong fact, and if
// it names kinds of facts, such as `locals,marks`, also those of them that are not shown.

import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { test } from 'node:test';
import { startNode, temporary } from '../node.mjs';
import { compile, publicationOf, sourcesOf } from './build.mjs';
import { callsOf, contractsOf } from './calls.mjs';
import { faultsIn } from './facts.mjs';
import { withLogs } from './logged.mjs';
import { minimumsOf } from './minimums.mjs';
import { FLAGS, recordingOf, sendAll } from './recording.mjs';
import { factsOfTrees } from './rows.mjs';
import { FALSELY_COVERED_MAX } from './score.mjs';
import { setOf } from './sets.mjs';

const { env } = process;
const sets = (
  env.PRALINE_COVERAGE_SETS ?? 'tokens,misleading,variables-5,variables-23,flow-4,flow-5,flow-30'
).split(',');
const builds = (env.PRALINE_COVERAGE_BUILDS ?? 'plain,optimizer').split(',');
const seed = env.PRALINE_COVERAGE_SEED ?? '1';

const BUILDS = ['plain', 'optimizer', 'viaIR'];
/** The percentages that any set must reach. A list ends before the builds that may show none. */
const SHOWN_MIN = {
  frames: [90, 90, 90],
  names: [90, 50, 25],
  arguments: [90, 90, 10],
  results: [90, 80],
  compounds: [90, 80],
  types: [90],
  enums: [50, 50],
  marks: [90, 80, 50],
  lines: [90, 70, 20],
  // With `viaIR`, reverts without data of their own share their code, which has no line.
  'failed lines': [80, 50, 15],
  rounds: [80],
  'marks of rounds': [90],
  'round indexes': [90],
  locals: [90],
  'compound locals': [50],
  'locals of assembly': [50],
};
/** These may be wrong as often as coverage. No other fact may ever be wrong. */
const POSITIONS = ['marks', 'marks of rounds', 'lines', 'failed lines'];
/** Fewer facts of a kind say nothing about the share that is shown. */
const SAMPLE_MIN = 20;

const isIntolerable = ({ kind, fault }) => fault && !POSITIONS.includes(kind);

/** Returns a text for each source line and kind among some facts, the most frequent first. */
function describe(facts) {
  const groups = Map.groupBy(
    facts,
    ({ set, kind, path, line }) => `${kind} at ${path}:${line} of ${set}`,
  );
  return [...groups]
    .sort(([, a], [, b]) => b.length - a.length)
    .map(([place, group]) => {
      const [{ transaction, fault = 'is not shown', source }] = group;
      return `${place}, ${group.length} times, first in transaction ${transaction}: ${fault}\n    | ${source}`;
    });
}

function scoresOf(facts) {
  const groups = Map.groupBy(facts, ({ kind }) => kind);
  return Object.keys(SHOWN_MIN)
    .filter((kind) => groups.has(kind))
    .map((kind) => {
      const all = groups.get(kind);
      const [shown, wrong] = [
        all.filter(({ isShown }) => isShown).length,
        all.filter(({ fault }) => fault),
      ];
      const share = (100 * shown) / all.length;
      const text = `${kind}: ${wrong.length} wrong, ${shown} of ${all.length} shown (${share.toFixed(1)} %)`;
      return { kind, count: all.length, shown, share, wrong, text };
    });
}

function assertFloors(t, facts, set, build) {
  const scores = scoresOf(facts);
  const sampled = scores.filter(({ count }) => count >= SAMPLE_MIN);
  const own = minimumsOf(
    set,
    build,
    Object.fromEntries(sampled.map(({ kind, share }) => [kind, share])),
  );
  for (const { text } of scores.filter(({ shown }) => shown > 0)) t.diagnostic(text);
  const complaints = scores.flatMap(({ kind, count, shown, share, wrong, text }) => {
    const most = POSITIONS.includes(kind) ? (FALSELY_COVERED_MAX * shown) / 100 : 0;
    const least =
      count < SAMPLE_MIN
        ? 0
        : Math.max(own[kind] ?? 0, SHOWN_MIN[kind][BUILDS.indexOf(build)] ?? 0);
    const missing = facts.filter((one) => one.kind === kind && !one.isShown);
    return [
      ...(wrong.length > most ? [text, ...describe(wrong).slice(0, 5)] : []),
      ...(share < least ? [`${text}, below ${least} %`, ...describe(missing).slice(0, 3)] : []),
    ];
  });
  assert.ok(complaints.length === 0, complaints.join('\n'));
}

/** A small set has too few facts for percentages, so those of all are added up for each build. */
const pooled = new Map();

for (const name of sets) {
  test(`the call trees of ${name} agree with the logs`, async (t) => {
    const set = setOf(name);
    const main = basename(set.file);
    const sources = Object.fromEntries(
      Object.entries(set.sources ?? sourcesOf(set.file)).map(([path, text]) => [
        path,
        set.edit(text),
      ]),
    );
    const lines = new Map(Object.entries(sources).map(([path, text]) => [path, text.split('\n')]));
    const callsTo = (output) =>
      callsOf(contractsOf(output, main, sources[main]), {
        seed,
        round: 0,
        count: Math.max(set.calls, 24),
      });
    const { logged, sites } = withLogs(sources, await compile(set, sources));
    const recordWith = async (settings) =>
      recordingOf(callsTo(await compile(set, logged, settings)), sites);
    const recording = await recordWith(set.builds.plain ?? set.builds.optimizer);

    for (const build of Object.keys(set.builds).filter(
      (one) => set.isSmall || builds.includes(one),
    )) {
      await t.test(build, async (inner) => {
        const output = await compile(set, sources, set.builds[build]);
        const node = await startNode(inner, ['--nodes', '1', '--no-artifacts', ...FLAGS], {
          cwd: temporary(inner),
        });
        await node.call('cluster_publish', publicationOf(output, sources));
        const trees = await sendAll(node, callsTo(output), ({ transactionHash }) =>
          node.call('debug_callTree', transactionHash),
        );
        let facts = factsOfTrees(trees, recording, sites, build);
        // With `viaIR`, operands run in another order and pointers have other values. Such a build
        // is slow, so it is the second choice, and it has few of the optimizer's steps.
        if (
          build === 'viaIR' &&
          facts.some((one) => isIntolerable(one) && !['types', 'enums'].includes(one.kind))
        ) {
          inner.diagnostic(
            `logging with viaIR, because of ${describe(facts.filter(isIntolerable))[0]}`,
          );
          const optimizer = { enabled: true, details: { yulDetails: { optimizerSteps: 'u' } } };
          facts = factsOfTrees(
            trees,
            await recordWith({ ...set.builds.viaIR, optimizer }),
            sites,
            build,
          );
        }
        for (const one of facts)
          Object.assign(one, { set: name, source: lines.get(one.path)?.[one.line - 1]?.trim() });
        const asked = env.PRALINE_COVERAGE_SHOW?.split(',');
        if (asked) {
          const missing = facts.filter(
            ({ kind, isShown }) =>
              !isShown && asked.includes(kind) && SHOWN_MIN[kind][BUILDS.indexOf(build)] > 0,
          );
          for (const text of [facts.filter(({ fault }) => fault), missing].flatMap(describe))
            inner.diagnostic(text);
        }
        if (!set.isSmall) return assertFloors(inner, facts, name, build);
        pooled.set(build, [...(pooled.get(build) ?? []), ...facts]);
        inner.diagnostic(
          `${faultsIn(facts)} of ${facts.filter(({ isShown }) => isShown).length} facts wrong`,
        );
        const wrong = facts.filter(set.isExact ? ({ fault }) => fault : isIntolerable);
        assert.ok(wrong.length === 0, describe(wrong).slice(0, 10).join('\n'));
      });
    }
  });
}

test('the small sets together reach the floors', async (t) => {
  if (pooled.size === 0) t.skip('none has run');
  for (const [build, facts] of pooled)
    await t.test(build, (inner) =>
      assertFloors(inner, facts, [...new Set(facts.map(({ set }) => set))].join(' + '), build),
    );
});
