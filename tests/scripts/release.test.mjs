// Tests `scripts/test.sh --release` in a repository of its own, with a table of quick steps.

import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';

// A file `target/STEP.does` replaces what that step does.
const TABLE = `
step embedded weekly build   1 'late'    act
step prepare  named  install 1 ''        act
step early    first  alone   1 'prepare' act
step late     long   alone   1 'retry'   act
step optional turns  shared  1 '~tool'   act
step soaking  soak   shared  1 ''        act

lacks() { [[ ! -f target/lacking ]] || echo 'a tool'; }

act() {
    echo "$step" >>target/ran
    if [[ -f target/$step.does ]]; then source "target/$step.does"; else as_one_test true; fi
}
`;

function repository(t) {
  const cwd = mkdtempSync(join(tmpdir(), 'release-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  const env = { PATH: process.env.PATH, HOME: cwd };
  const write = (path, text) => writeFileSync(join(cwd, path), text);
  const git = (...args) =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=', ...args], {
      cwd,
      env,
      encoding: 'utf8',
    }).trim();

  mkdirSync(join(cwd, 'target'));
  for (const script of ['test.sh', 'release_record.sh', 'tools.sh', 'prerequisites.sh']) {
    cpSync(new URL(`../../scripts/${script}`, import.meta.url), join(cwd, 'scripts', script));
  }
  write('scripts/steps.sh', TABLE);
  write('.gitignore', 'target\n');
  git('init', '--quiet');

  const commit = () => {
    git('add', '.');
    git('commit', '--quiet', '--allow-empty', '--message', 'A change');
    return git('rev-parse', 'HEAD').slice(0, 8);
  };
  const release = (args = [], variables = {}) => {
    write('target/ran', '');
    const { status, stdout, stderr } = spawnSync('scripts/test.sh', ['--release', ...args], {
      cwd,
      env: { ...env, ...variables },
      encoding: 'utf8',
    });
    const ran = readFileSync(join(cwd, 'target/ran'), 'utf8').split('\n').filter(Boolean).sort();
    const missing = /have not passed: (.*)/.exec(stdout)?.[1].split(' ') ?? [];
    return { status, stdout, stderr, ran, missing };
  };
  const remove = (path) => rmSync(join(cwd, path));
  return { cwd, env, git, write, remove, commit, release, first: commit() };
}

test('a release passes when every step has, and no step runs twice', (t) => {
  const { release, first } = repository(t);
  const whole = release();
  assert.deepEqual(whole.ran, ['early', 'embedded', 'late', 'optional', 'prepare', 'soaking']);
  assert.equal(whole.status, 0);
  assert.match(whole.stdout, new RegExp(`^soaking +passed at ${first}$`, 'm'));

  const again = release();
  assert.deepEqual([again.status, again.ran], [0, []]);
  assert.match(again.stdout, new RegExp(`${first} can be released`));
});

test('a step that is left out fails the release until it has run', (t) => {
  const { release } = repository(t);
  const partial = release(['--without=soaking,early']);
  assert.deepEqual([partial.status, partial.missing], [1, ['early', 'soaking']]);

  const status = release(['--status']);
  assert.deepEqual([status.status, status.ran, status.missing], [1, [], ['early', 'soaking']]);

  const rest = release();
  assert.deepEqual([rest.status, rest.ran], [0, ['early', 'prepare', 'soaking']]);
});

for (const [fault, path, text, missing] of [
  ['fails', 'target/early.does', 'false', ['early']],
  ['counts a failed test', 'target/early.does', 'echo early 5 1 0 >>"$PRALINE_COUNTS"', ['early']],
  ['skips all its tests', 'target/early.does', 'skip early "needs Linux"', ['early']],
  ['lacks a tool', 'target/lacking', '', ['optional']],
  ['is not prepared', 'target/prepare.does', 'false', ['early']],
  ['is checked by a later one that fails', 'target/late.does', 'false', ['embedded', 'late']],
]) {
  test(`a step that ${fault} has not passed`, (t) => {
    const { release, write, remove } = repository(t);
    write(path, text);
    const failed = release();
    assert.deepEqual([failed.status, failed.missing], [1, missing]);

    remove(path);
    assert.equal(release().status, 0);
  });
}

test('a run that is killed continues with the step that it was in', async (t) => {
  const { cwd, env, release, write, remove } = repository(t);
  write('target/late.does', 'echo waiting; sleep 600');
  const child = spawn('scripts/test.sh', ['--release'], {
    cwd,
    env: { ...env, TMPDIR: join(cwd, 'target') },
    detached: true,
  });
  for await (const line of createInterface(child.stdout)) {
    if (line === 'waiting') break;
  }
  process.kill(-child.pid, 'SIGTERM');
  await once(child, 'exit');

  remove('target/late.does');
  const rest = release();
  assert.deepEqual([rest.status, rest.ran], [0, ['embedded', 'late', 'optional', 'soaking']]);
});

test('the passes of an earlier commit count only with --since', (t) => {
  const { release, commit, write, first } = repository(t);
  release();
  const fix = commit();
  const strict = release(['--status']);
  assert.equal(strict.missing.length, 5);
  assert.match(strict.stdout, new RegExp(`^early +MISSING \\(last passed at ${first}\\)`, 'm'));

  const repeated = release([`--since=${first}`, 'soaking']);
  assert.deepEqual([repeated.status, repeated.ran], [0, ['soaking']]);
  assert.match(repeated.stdout, new RegExp(`^early +passed at ${first}`, 'm'));
  assert.match(repeated.stdout, new RegExp(`^soaking +passed at ${fix}`, 'm'));

  write('target/soaking.does', 'false');
  assert.deepEqual(release([`--since=${first}`, 'soaking']).missing, ['soaking']);
});

test('the passes of another branch do not count', (t) => {
  const { release, commit, git, write, first } = repository(t);
  write('feature', '');
  const other = commit();
  release();
  git('checkout', '--quiet', first);
  commit();

  assert.equal(release([`--since=${first}`, '--status']).missing.length, 5);
  assert.match(release([`--since=${other}`]).stderr, /this commit or one of its ancestors/);
});

test('the record says what makes a pass weaker', (t) => {
  const { release, write } = repository(t);
  write(
    'target/late.does',
    'echo late 3 0 2 >>"$PRALINE_COUNTS"; [[ -f target/tried ]] || { touch target/tried; false; }',
  );
  assert.match(
    release([], { PRALINE_LOAD_SECONDS: '1' }).stdout,
    /^late +passed at \w+ \(2 skipped, at the second attempt, with PRALINE_LOAD_SECONDS=1\)$/m,
  );
});

test('files that differ from the commit are not taken for it', (t) => {
  const { release, write, remove } = repository(t);
  write('new-file', '');
  const refused = release();
  assert.deepEqual([refused.status, refused.ran], [2, []]);
  assert.match(refused.stderr, /new-file\n.*commit or stash/);

  remove('new-file');
  write('target/late.does', 'echo edited >>.gitignore');
  assert.deepEqual(release().missing, ['embedded', 'late', 'optional', 'soaking']);
});

test('arguments that would weaken or confuse a release are refused', (t) => {
  const { release } = repository(t);
  for (const args of [
    ['--only', 'early'],
    ['--turns'],
    ['--all'],
    ['--without=lat'],
    ['--since=x'],
    ['--without=late', 'late'],
    ['--status', 'late'],
  ]) {
    const refused = release(args);
    assert.deepEqual([refused.status, refused.ran], [2, []], args.join(' '));
  }
  assert.match(release(['--since', 'HEAD']).stderr, /--since=VALUE/);
});
