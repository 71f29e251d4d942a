// Tests which steps scripts/test.sh leaves out when time is short. It runs a table of empty steps,
// whose stated times are so long that the real time does not matter.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

const TABLE = `
step rare       turns  alone  10000 '' as_one_test true
step early      long   alone  20000 '' as_one_test true
step late       long   shared 40000 '' as_one_test true
step obligatory second alone  10000 '' as_one_test true
`;

const root = mkdtempSync(join(tmpdir(), 'praline-deadline-'));
after(() => rmSync(root, { recursive: true }));
for (const name of ['test.sh', 'tools.sh', 'prerequisites.sh']) {
  cpSync(new URL(`../../scripts/${name}`, import.meta.url), join(root, 'scripts', name));
}
writeFileSync(join(root, 'scripts/steps.sh'), TABLE);

/** Returns the steps that a run leaves out, after checking that it reports each of them. */
function leftOut(seconds, args, commit = '0000000') {
  const env = { PATH: process.env.PATH, PRALINE_COMMIT: commit, PRALINE_RUN_SECONDS: seconds };
  const options = { cwd: root, env, encoding: 'utf8' };
  const { status, stdout, stderr } = spawnSync(
    'bash',
    ['scripts/test.sh', '--all', ...args],
    options,
  );
  assert.equal(status, 0, stdout + stderr);
  const steps = stdout.match(/^\S+(?= .* left-out$)/gm) ?? [];
  assert.ok(stdout.endsWith(`${4 - steps.length} passed, 0 failed, ${steps.length} skipped\n`));
  if (steps.length > 0) assert.ok(stdout.includes(`scripts/test.sh ${steps.join(' ')}\n`));
  return steps;
}

test('the tier `turns` gives way to the tier `long`, even if it starts earlier', () => {
  assert.deepEqual(leftOut(65_000, ['--turns']), []);
  assert.deepEqual(leftOut(55_000, ['--turns']), ['rare']);
});

test('the commit chooses which long step gets the remaining time', () => {
  // There seems to be time for only one of them. `late` still runs, because `early` ends at once.
  assert.deepEqual(leftOut(35_000, ['--turns'], '0000000'), ['rare']);
  assert.deepEqual(leftOut(35_000, ['--turns'], '0000001'), ['rare', 'early']);
});

test('obligatory and named steps run however late it is', () => {
  assert.deepEqual(leftOut(0, ['--turns']), ['rare', 'early', 'late']);
  assert.deepEqual(leftOut(0, ['--turns', 'late']), ['rare', 'early']);
  assert.deepEqual(leftOut(0, []), []);
});
