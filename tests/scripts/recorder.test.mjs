// Tests which items tests/released/generate.py freezes, on a repository with one small crate.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

const root = mkdtempSync(join(tmpdir(), 'praline-recorder-'));
after(() => rmSync(root, { recursive: true }));
for (const name of ['generate.py', 'record.py', 'rust.py']) {
  const source = new URL(`../released/${name}`, import.meta.url);
  cpSync(source, join(root, 'tests/released', name));
}
mkdirSync(join(root, 'src/types'), { recursive: true });
execFileSync('git', ['init', '--quiet'], { cwd: root });

/** Records a release whose crate has this source, and returns the recorder's result. */
function release(source) {
  writeFileSync(join(root, 'src/types/lib.rs'), source);
  execFileSync('git', ['add', 'src'], { cwd: root });
  const tree = execFileSync('git', ['write-tree'], { cwd: root, encoding: 'utf8' }).trim();
  const { status, stderr } = spawnSync('python3', ['-B', 'tests/released/generate.py', tree], {
    cwd: root,
    encoding: 'utf8',
  });
  return { status, stderr, record: readFileSync(join(root, 'tests/released/types.rs'), 'utf8') };
}

test('a hidden item is frozen only if its whole path already was', () => {
  const first = release(`
    pub mod check { pub struct Report; impl Report { pub fn size(&self) {} } }
    #[non_exhaustive] pub struct Member { pub name: u8 }`);
  assert.equal(first.status, 0, first.stderr);

  const second = release(`
    #[doc(hidden)] pub mod check {
      pub struct Report; impl Report { pub fn size(&self) {} pub fn name(&self) {} }
      pub struct Member;
    }
    #[doc(hidden)] pub struct Report;
    #[non_exhaustive] pub struct Member { pub name: u8, pub port: u8, #[doc(hidden)] pub size: u8 }`);
  assert.equal(second.status, 0, second.stderr);
  for (const line of [
    'use praline_types::{Member};',
    'fields!(Member: { name, port, .. });',
    'use praline_types::check::{Report};',
    'items!(Report: size);',
  ]) {
    assert.ok(second.record.includes(line), `${line} is not in ${second.record}`);
  }

  const third = release('#[non_exhaustive] pub struct Member { pub name: u8, pub port: u8 }');
  assert.match(third.stderr, /would lose .*praline_types::check::Report::size/);
  assert.equal(third.record, second.record);
});
