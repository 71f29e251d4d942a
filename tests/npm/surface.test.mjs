// Compares the package with `tests/surface.txt`, the list of public names.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { api, installed } from './project.mjs';

const require = createRequire(import.meta.url);
const lines = readFileSync(new URL('../surface.txt', import.meta.url), 'utf8').split('\n');
const listed = (kind) => lines.filter((line) => line.startsWith(`${kind} `)).map((line) => line.slice(kind.length + 1));
const { TABLE, LEGACY } = require(join(installed, 'lib/options.cjs'));
const options = Object.entries(TABLE).flatMap(([group, entries]) => Object.entries(entries).map(([name, entry]) => [`${group}.${name}`, entry]));

test('the exports, their methods and the options are the listed ones', () => {
  const exports = Object.keys(api);
  assert.deepEqual(Object.keys(require(installed)).sort(), exports, 'both kinds of modules have the same exports');
  const methods = ['Cluster', 'Provider', 'Server'].flatMap((name) => {
    const { prototype } = require(join(installed, `lib/${name.toLowerCase()}.cjs`))[name];
    const own = Object.getOwnPropertyNames(prototype).filter((it) => it !== 'constructor' && !it.startsWith('_'));
    return own.map((method) => `${name}.${method}`);
  });
  const names = [...options.map(([name]) => name), ...Object.keys(LEGACY)].map((name) => `option ${name}`);
  assert.deepEqual([...exports, ...methods, ...names].sort(), listed('npm').sort());
});

test('each option sets a key or flag of the program', () => {
  const [keys, flags] = [listed('key'), listed('flag praline')];
  // The keys of a table such as `networks` are the user's.
  const isMissing = (key) => key.includes('.') && !keys.includes(key.split('=')[0]);
  const missing = options.filter(([, row]) => row.keys?.some(isMissing) || (row.argument && !flags.includes(row.argument)));
  assert.deepEqual(missing, []);
});

test("each of ganache's flags that the program takes is an option", () => {
  const known = options.map(([name]) => name);
  const dotted = listed('flag praline').filter((flag) => flag.includes('.'));
  assert.ok(dotted.length > 30, `${dotted}`);
  assert.deepEqual(dotted.filter((flag) => !known.includes(flag.slice(2))), []);
});
