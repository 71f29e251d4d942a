// What Windows does otherwise, with a program and a file system that stand in for it.

import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { project, runScript } from './project.mjs';

test('a busy port is EADDRINUSE in any language', async () => {
  const program = join(project, 'busy-port');
  writeFileSync(program, '#!/bin/sh\necho "Error: Adresse ist belegt. (os error 10048)" >&2\nexit 1\n', { mode: 0o755 });
  const script = runScript(`
    import praline from 'praline-node';
    process.env.PRALINE_BINARY = ${JSON.stringify(program)};
    await praline.server().listen(0).catch((error) => console.log(error.code));
  `);
  assert.equal(await script.line(), 'EADDRINUSE');
});

test("the exit removes a node's folder that is busy at first", async () => {
  const source = `
    const fs = require('node:fs');
    const { rmSync } = fs;
    let refusals = 3;
    fs.rmSync = (path, options) => {
      if (refusals-- > 0) throw Object.assign(new Error('busy'), { code: 'EBUSY' });
      console.log(path);
      rmSync(path, options);
    };
    require('praline-node').provider({ logging: { quiet: true } }).request({ method: 'eth_chainId' });
  `;
  const script = runScript(source, { extension: 'cjs' });
  const folder = await script.line();
  assert.deepEqual(await script.ended, { code: 0, signal: null, errors: '' });
  assert.match(folder, /praline-npm-/);
  assert.equal(existsSync(folder), false);
});
