// Lists the public members and types of the real packages. Each must exist in the stand-in, or the
// manual must name it as a limit.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import ts from 'typescript';
import { root } from '../../clients/lib/serve.mjs';
import { ours, scratch } from './packages.mjs';

const newest = createRequire(join(root, 'tests/projects/like/'));
const [limits] = /^The packages that stand in for ganache.*?^## /ms.exec(
  readFileSync(join(root, 'docs/differences.md'), 'utf8'),
);
const isLimit = (name) => /^_[^_]|^__esModule$/.test(name) || limits.includes(`\`${name}\``);

const membersOf = (object) =>
  object
    ? [...Object.getOwnPropertyNames(object), ...membersOf(Object.getPrototypeOf(object))]
    : [];

for (const [name, original] of [
  ['ganache', 'ganache'],
  ['ganache-core', 'ganache-cli'],
]) {
  test(`${name} has the members of the real package, its server and its provider`, async (t) => {
    const partsOf = async (exported) => {
      const server = exported.server({ logger: { log() {} } });
      await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
      t.after(() => server.close());
      return [exported, exported.default, server, server.provider];
    };
    const [theirs, standIns] = [await partsOf(newest(original)), await partsOf(ours(name))];
    // The manual names the settings of Node's HTTP server as a group, because each Node has others.
    const settings = Object.keys(http.createServer());
    const missing = theirs.flatMap((part, index) =>
      membersOf(part).filter((member) => !(member in standIns[index])),
    );
    assert.deepEqual(
      missing.filter((member) => !isLimit(member) && !settings.includes(member)),
      [],
    );
  });
}

/** Returns the exported names of a file of types, and the members of its providers and servers. */
function declaredIn(file) {
  const options = {
    module: ts.ModuleKind.NodeNext,
    types: ['node'],
    typeRoots: [join(scratch, 'node_modules/@types')],
  };
  const program = ts.createProgram([file], options);
  const checker = program.getTypeChecker();
  const module = checker.getSymbolAtLocation(program.getSourceFile(file));
  return checker.getExportsOfModule(module).flatMap((symbol) => {
    const members = /^(Provider|Server)$/.test(symbol.name)
      ? checker.getDeclaredTypeOfSymbol(symbol).getProperties()
      : [];
    return [symbol.name, ...members.map(({ name }) => `${symbol.name}.${name}`)];
  });
}

test('ganache has the types of the real package', () => {
  const theirs = declaredIn(newest.resolve('ganache/dist/ganache.d.ts'));
  const declared = declaredIn(ours.resolve('ganache/index.d.ts'));
  assert.ok(theirs.includes('Provider.initialize'));
  const missing = theirs.filter((name) => !declared.includes(name) && !name.includes('#'));
  assert.deepEqual(
    missing.filter((name) => !isLimit(name.split('.').at(-1))),
    [],
  );
});
