// Explains failures of real protocols on a fork with and without their sources, and compares the
// two. `PRALINE_COVERAGE_SHOW=all` prints every explanation.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { slotOfKeys } from '../../coverage/claims.mjs';
import { startNode, temporary } from '../../node.mjs';
import { buildProtocols } from './build.mjs';
import { prepare } from './scenes.mjs';

const MANUAL = readFileSync(new URL('../../../../docs/accuracy.md', import.meta.url), 'utf8');
const CLAIMED = /real cause of (\d+) of these (\d+) failures with sources,\s+and of (\d+) without/;

const checksOf = ({ check, enclosedBy = [], decidedBy = [] }) =>
  [check ?? [], enclosedBy, decidedBy].flat();
const valuesOf = (trace) => checksOf(trace).flatMap(({ values }) => values);
const addressesOf = ({ frames }) => [...new Set(frames.map(({ address }) => address))];

/** Asserts that all which an explanation without sources claims is true by that with sources. */
function assertAgrees(bare, known, addressOf) {
  assert.equal(bare.data, known.data);
  assert.deepEqual(addressesOf(bare), addressesOf(known));
  if (!['noReason', 'unknownError'].includes(bare.kind)) {
    const withoutNames = ({ message }) => message.replaceAll(/\w+: /g, '');
    assert.equal(withoutNames(bare), withoutNames(known));
  }

  for (const value of valuesOf(bare).filter(({ slot }) => slot)) {
    if (value.name.includes('['))
      assert.equal(slotOfKeys(value.name, addressOf), BigInt(value.slot), value.name);
    // Sources can add the other parts of a condition, but cannot take a value away.
    const isSame = ({ address, slot }) => address === value.address && slot === value.slot;
    assert.ok(!known.check || valuesOf(known).some(isSame), `${value.name} has mattered`);
  }
  assert.ok((bare.decidedBy?.length ?? 0) <= checksOf(known).length);
  for (const [index, inner] of bare.causedBy.entries()) {
    assert.ok(known.causedBy[index], `${inner.call} is a cause`);
    assertAgrees(inner, known.causedBy[index], addressOf);
  }
}

test('failures of real protocols on a fork', async (t) => {
  const serve = (...flags) =>
    startNode(t, ['--nodes', '1', '--no-artifacts', '--disable-code-size-limit', ...flags], {
      cwd: temporary(t),
    });
  const publications = await buildProtocols();
  const network = await serve();
  for (const publication of publications) await network.call('cluster_publish', publication);
  const scenes = await prepare(network.call, publications);

  const accounts = await network.call('eth_accounts');
  const addressOf = (text) =>
    accounts[/^Account (\d+)$/.exec(text)?.[1]] ?? tokens.get(text) ?? text;
  const tokens = new Map();
  const forks = {
    with: await serve('--fork-url', network.url, '--fork-sources', network.url),
    without: await serve('--fork-url', network.url),
  };

  const missed = { with: [], without: [] };
  for (const { name, request, patterns } of scenes) {
    await t.test(name, async (inner) => {
      const traces = {};
      for (const [mode, fork] of Object.entries(forks)) {
        traces[mode] = await fork.call('debug_stackTrace', request, 'pending');
        const text = traces[mode].explanation;
        const isNamed = patterns.every((pattern) => pattern.test(text.replaceAll(/\s+/g, ' ')));
        if (!isNamed) missed[mode].push(name);
        if (!isNamed || process.env.PRALINE_COVERAGE_SHOW === 'all') inner.diagnostic(text);
      }

      // The label of a token has only the ends of its address.
      for (const [label, start, end] of traces.without.explanation.matchAll(
        /"\S+?"@0x(\w{4})…(\w{4})/g,
      )) {
        const tree = JSON.stringify([request, await network.call('debug_callTree', request)]);
        tokens.set(label, `0x${new RegExp(`${start}\\w{32}${end}`, 'i').exec(tree)[0]}`);
      }
      assertAgrees(traces.without, traces.with, addressOf);
      assert.match(traces.without.hint, /--fork-sources/);
      assert.equal(traces.with.hint, undefined);
    });
  }

  await t.test('the manual says how many name their real cause', (inner) => {
    inner.diagnostic(`${scenes.length} scenes; missed: ${JSON.stringify(missed)}`);
    const [withSources, all, without] = CLAIMED.exec(MANUAL).slice(1).map(Number);
    assert.equal(scenes.length, all);
    assert.ok(all - missed.with.length >= withSources, `${missed.with}`);
    assert.ok(all - missed.without.length >= without, `${missed.without}`);
  });
});
