// What `scripts/pack.sh` makes for this machine.

import assert from 'node:assert/strict';
import { execFileSync, execSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const script = (name) => fileURLToPath(new URL(`../../scripts/${name}`, import.meta.url));
const system = `${process.platform}-${process.arch}`;

test('the printed command installs private packages that work', () => {
  const cwd = mkdtempSync(join(process.env.PRALINE_PACKAGES, '../my project '));
  const options = { cwd, encoding: 'utf8' };
  const env = { ...process.env, PRALINE_BUILT: join(process.env.PRALINE_PACKAGES, system) };
  const printed = execFileSync(script('pack.sh'), ['npm', '--out', 'packages'], { ...options, env });
  writeFileSync(join(cwd, 'package.json'), '{}');
  execSync(`${/npm install .*/.exec(printed)[0]} --prefer-offline --no-audit`, options);
  for (const name of ['praline-node', `praline-node-${system}`]) {
    assert.equal(JSON.parse(readFileSync(join(cwd, 'node_modules', name, 'package.json'), 'utf8')).private, true, name);
  }
  const smoke = [script('smoke.mjs'), '--no-simulator', join(cwd, 'node_modules/.bin/praline')];
  assert.match(execFileSync(process.execPath, smoke, options), /^praline \S+ works/);
});

test('the packages of a release are not private', () => {
  const manifest = join(process.env.PRALINE_PROJECT, 'node_modules/praline-node/package.json');
  assert.equal(JSON.parse(readFileSync(manifest, 'utf8')).private, undefined);
});

test('an unknown argument is refused', () => {
  const { status, stderr } = spawnSync(script('pack.sh'), ['dist'], { encoding: 'utf8' });
  assert.equal(status, 2);
  assert.match(stderr, /unknown argument `dist`/);
});
