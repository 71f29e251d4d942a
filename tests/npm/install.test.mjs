// What `scripts/package.sh` builds, as users get it.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { project, shim } from './project.mjs';

const packages = process.env.PRALINE_PACKAGES;
const smoke = fileURLToPath(new URL('../../scripts/smoke.mjs', import.meta.url));
const tried = (command) => execFileSync(process.execPath, [smoke, command], { encoding: 'utf8' });

function assertNotices(folder) {
  const notices = readFileSync(join(folder, 'LICENSE-THIRD-PARTY'), 'utf8');
  assert.equal(notices, readFileSync(join(packages, 'LICENSE-THIRD-PARTY'), 'utf8'));
}

test('the npm package with the binaries has the notices of their libraries', () => {
  assertNotices(join(project, `node_modules/praline-node-${process.platform}-${process.arch}`));
});

test('the command from the npm tarballs sends at one port and reads at another', () => {
  assert.match(tried(shim), /^praline \S+ works/);
});

test('the archive has its checksum, the licences and working binaries', () => {
  const archive = `praline-${process.platform}-${process.arch}.tar.gz`;
  assert.equal(execFileSync('shasum', ['-c', 'SHA256SUMS'], { cwd: packages, encoding: 'utf8' }), `${archive}: OK\n`);
  const folder = mkdtempSync(join(project, 'archive-'));
  execFileSync('tar', ['-xzf', join(packages, archive), '-C', folder]);
  assert.equal(statSync(folder).mode & 0o777, 0o700, 'unpacking keeps the mode of the directory');
  assertNotices(folder);
  assert.match(readFileSync(join(folder, 'LICENSE-MIT'), 'utf8'), /Permission is hereby granted/);
  assert.match(tried(join(folder, 'praline')), /^praline \S+ works/);
});
