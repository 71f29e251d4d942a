// The plugin in older releases of Hardhat. `../test.mjs` has the recent ones.
//
//   node tests/projects/alone.mjs plugin/versions/test.mjs
//
// Needs `node tests/projects/install.mjs plugin/versions`, and what `../test.mjs` needs.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { testInternals } from '../everywhere.mjs';
import { projectOf } from '../project.mjs';

/** Each release, with what sets its range apart. */
const RELEASES = {
  '2.12.0': 'providers are created synchronously',
  '2.16.0': 'wrappers are the fifth argument',
  '2.22.3': 'the EVM is EDR',
  '2.22.9': 'console.log has a static decoder',
  '2.22.10': 'wrappers are the fourth argument',
  '3.0.0': 'the first with hooks',
};

/** Hardhat 3.0.0 would download its compiler, so a recent release compiles for it. */
async function compileWithRecent({ folder }) {
  const recent = projectOf(3);
  try {
    await recent.passes(['compile']);
    cpSync(join(recent.folder, 'artifacts'), join(folder, 'artifacts'), { recursive: true });
  } finally {
    recent.remove();
  }
}

for (const [release, trait] of Object.entries(RELEASES)) {
  describe(`Hardhat ${release}: ${trait}`, () => {
    const major = Number(release[0]);
    let project;
    before(async () => {
      project = projectOf(major, release);
      assert.ok((await project.passes(['--version'])).split('\n').includes(release));
      await (major === 2 ? project.passes(['compile']) : compileWithRecent(project));
    });
    after(() => project.remove());
    testInternals(() => project, major, release === '2.12.0' ? { hasWrappers: false } : {});
  });
}

test('an unsupported release gets a message, unless the plugin is off', async (t) => {
  const project = projectOf(2, '2.11.2');
  t.after(() => project.remove());
  const { code, output } = await project.run(['clean']);
  assert.equal(code, 1);
  assert.match(output, /Error in plugin praline-node: .*supports Hardhat 2.12 and later.*has Hardhat 2.11.2/);
  await project.passes(['clean'], { isOwn: true });
});
