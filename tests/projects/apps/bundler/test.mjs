// Runs the guide's user operation with the real bundler.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../clients/lib/serve.mjs';
import { temporary } from '../../node.mjs';
import { followGuide } from '../guide.mjs';

/** Alto has no option for its address, and would listen on all of them. */
const ON_LOOPBACK = `const { prototype } = require('node:net').Server;
  const { listen } = prototype;
  prototype.listen = function (options, ...rest) { return listen.call(this, { ...options, host: '127.0.0.1' }, ...rest); };`;

test('a first user operation', async (t) => {
  const preload = join(temporary(t), 'loopback.cjs');
  writeFileSync(preload, ON_LOOPBACK);
  const variables = { BUNDLER_PORT: await freePorts(1), NODE_OPTIONS: `--require ${preload}` };
  const { compared } = await followGuide(t, import.meta.dirname, ['A first user'], variables);
  assert.equal(compared, 1);
});
