// Tests how scripts/test.sh selects steps from its table.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const root = new URL('../..', import.meta.url);
const table = readFileSync(new URL('scripts/steps.sh', root), 'utf8');
const rows = [...table.matchAll(/^step (\S+) +(\S+) +(\S+) +(\S+) ['"](.*?)['"]/gm)].map(
  ([, name, tier, phase, seconds, needs]) => ({ name, tier, phase, seconds, needs }),
);
const stepsOf = (...tiers) =>
  rows.filter(({ tier }) => tiers.includes(tier)).map(({ name }) => name);

function run(script, args, commit = '0000000') {
  const env = { PATH: process.env.PATH, PRALINE_COMMIT: commit };
  return spawnSync('bash', [script, ...args], { cwd: root, env, encoding: 'utf8' });
}

const lines = ({ stdout }) => stdout.trim().split('\n');

test('each row has a known tier, phase and needs', () => {
  assert.equal(rows.length, table.match(/^step /gm).length);
  for (const { name, tier, phase, seconds, needs } of rows) {
    assert.match(tier, /^(first|preview|second|long|turns|weekly|soak|named)$/, name);
    assert.match(phase, /^(build|install|alone|shared(:\w+)?)$/, name);
    assert.ok(Number(seconds) > 0, name);
    for (const need of needs.split(' ').filter((word) => /^\w/.test(word) && word !== 'retry')) {
      assert.ok(
        rows.some((row) => row.name === need),
        `${name} needs the unknown step ${need}`,
      );
    }
  }
});

test('CI always runs the packages and the tabs, and gives each long step a turn', () => {
  const long = stepsOf('turns');
  const seen = new Set();
  const seeds = new Set();
  for (const index of long.keys()) {
    const listing = run('.ci/run', ['--list'], index.toString(16).padStart(7, '0'));
    const selected = lines(listing);
    for (const name of 'rust debugger tab tabs wheel go java clients-on-three'.split(' ')) {
      assert.ok(selected.includes(name), name);
    }
    const leftOut = /left out.*scripts\/test.sh (.*)/.exec(listing.stderr)[1].split(' ');
    assert.deepEqual(
      leftOut,
      long.filter((name) => !selected.includes(name)),
    );
    for (const name of selected) seen.add(name);
    seeds.add(/PRALINE_SIM_SEEDS=(\S+)/.exec(listing.stderr)[1]);
  }
  assert.deepEqual(
    long.filter((name) => !seen.has(name)),
    [],
  );
  assert.equal(seeds.size, long.length);
});

test('every step that tests Praline runs in CI or in the weekly workflow', () => {
  const jobs = JSON.parse(run('scripts/test.sh', ['--jobs']).stdout);
  const covered = [
    ...lines(run('.ci/run', ['--long', '--list'])),
    ...lines(run('scripts/test.sh', ['--list', ...jobs])),
    ...stepsOf('preview'),
  ];
  const uncovered = rows.map(({ name }) => name).filter((name) => !covered.includes(name));
  assert.deepEqual(uncovered, ['clients-on-anvil']);
});

test('a release needs every step that tests Praline', () => {
  const [, tiers] = /^release_tiers='(.*)'/m.exec(
    readFileSync(new URL('scripts/release_record.sh', root), 'utf8'),
  );
  const covered = lines(run('scripts/test.sh', ['--list', ...stepsOf(...tiers.split(' '))]));
  const uncovered = rows.map(({ name }) => name).filter((name) => !covered.includes(name));
  assert.deepEqual(uncovered, [...stepsOf('preview'), 'clients-on-anvil']);
});

test('a step that is named runs even if it is not its turn', () => {
  const selected = lines(run('scripts/test.sh', ['--all', '--short', 'month', '--list']));
  assert.deepEqual(
    stepsOf('turns').filter((name) => selected.includes(name)),
    ['month'],
  );
});

test('an unknown step, flag or commit is refused', () => {
  for (const [refused, message] of [
    [run('scripts/test.sh', ['tabz', '--list']), /unknown step or flag `tabz`/],
    [run('.ci/run', ['--lang', '--list']), /unknown flag `--lang`/],
    [run('.ci/run', ['--list'], 'main'), /at least 7 hex digits/],
  ]) {
    assert.equal(refused.status, 2);
    assert.match(refused.stderr, message);
  }
});
