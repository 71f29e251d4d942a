// Tests the real licence notices. The tests of the packages use a placeholder instead, because
// cargo-about takes minutes to compile.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

test('the notices cover the libraries of all systems and features', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'praline-notices-'));
  t.after(() => rmSync(folder, { recursive: true }));
  execFileSync(join(import.meta.dirname, '../../../scripts/package.sh'), ['notices', folder]);

  const notices = readFileSync(join(folder, 'LICENSE-THIRD-PARTY'), 'utf8');
  assert.match(notices, /Mozilla Public License/);
  assert.match(notices, /^imbl \S+: MPL-2\.0.*\n +https:/m, 'MPL asks for the place of the source');
  assert.match(notices, /Copyright .* Tokio Contributors/);
  assert.match(notices, /Copyright .* Pieter Wuille/, 'a bundled C library');
  assert.match(notices, /^boa_engine /m, 'a feature of releases');
  assert.match(notices, /^wasm-bindgen /m, 'the node for tabs');
  assert.match(notices, /^windows-sys /m, 'another system');
});
