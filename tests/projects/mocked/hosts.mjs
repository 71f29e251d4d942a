// Runs `suite.cjs` with each package in each runner. With PRALINE_ORIGINALS=1, the tools that the
// packages replace run instead, which shows what they tolerate.

import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { praline, root, start } from '../../clients/lib/serve.mjs';
import { projectOf } from '../plugin/project.mjs';

const here = import.meta.dirname;
const isOwn = Boolean(process.env.PRALINE_ORIGINALS);
const machine = `${process.platform}-${process.arch === 'arm64' ? 'aarch64' : process.arch}`;
const bin = (name) => join(here, 'node_modules/.bin', name);

const scratch = mkdtempSync(join(tmpdir(), 'praline-mocked-'));
after(() => rmSync(scratch, { recursive: true, force: true }));
symlinkSync(join(here, 'node_modules'), join(scratch, 'node_modules'));

/** The files with which runners enter the suite, and what the suite needs. */
const FILES = {
  'globals.test.cjs': "require('./suite.cjs')(globalThis);",
  'node.test.cjs': "require('./suite.cjs')(require('node:test'));",
  'jest.test.cjs': "require('./suite.cjs')(globalThis, jest);",
  'bun.test.cjs': "require('./suite.cjs')(require('bun:test'));",
  'vitest.test.mjs': `import * as vitest from 'vitest';
    import { createRequire } from 'node:module';
    createRequire(import.meta.filename)('./suite.cjs')(vitest, vitest.vi);`,
  'vitest.config.mjs':
    "export default { test: { globalSetup: process.env.SUBJECT === 'fixture' ? 'setup.mjs' : [] } };",
  'setup.mjs': `import { startNode } from 'praline-node/vitest';
    export default async () => (await startNode()).close;`,
  'hardhat.cjs': "module.exports = import('hardhat').then((module) => module.default);",
  'replacements.cjs': `module.exports = require(${JSON.stringify(join(here, 'replacements.cjs'))});`,
  // ganache needs these in Jest's DOM.
  'polyfills.cjs': `const { TextDecoder, TextEncoder } = require('node:util');
    const { setImmediate, clearImmediate } = require('node:timers');
    Object.assign(globalThis, { TextDecoder, TextEncoder, setImmediate, clearImmediate });
    globalThis.Uint8Array = Object.getPrototypeOf(Buffer.prototype).constructor;`,
};

function addSuite(folder) {
  cpSync(join(here, 'suite.cjs'), join(folder, 'suite.cjs'));
  cpSync(join(here, 'fixture-suite.mjs'), join(folder, 'fixture.test.mjs'));
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text);
}

/** Creates a project with our packages and the runners, and returns a function that runs a command. */
export function plainProject(files = {}) {
  const cwd = mkdtempSync(join(scratch, 'project-'));
  mkdirSync(join(cwd, 'node_modules'));
  cpSync(join(root, 'src/npm'), join(cwd, 'node_modules/praline-node'), { recursive: true });
  for (const [name, standIn] of [
    ['ganache', 'ganache'],
    ['ganache-cli', 'ganache-6'],
  ]) {
    const installed = join(cwd, 'node_modules', name);
    if (isOwn) symlinkSync(join(here, '../like/node_modules', name), installed);
    else cpSync(join(root, 'src/npm/stand-ins', standIn), installed, { recursive: true });
  }
  for (const [name, text] of Object.entries({ 'package.json': '{}', ...files })) {
    writeFileSync(join(cwd, name), text);
  }

  async function run([command, ...args], variables) {
    const { PATH } = process.env;
    const env = { PATH, PRALINE_BINARY: praline, NO_COLOR: '1', ...variables };
    const program = start(command, args, { cwd, env, timeout: 90_000, killSignal: 'SIGKILL' });
    const [code] = await once(program.child, 'close');
    return { code, output: program.output };
  }
  return { cwd, run };
}

export const plain = plainProject();
addSuite(plain.cwd);

export const hardhats = { 2: projectOf(2), 3: projectOf(3) };
for (const project of Object.values(hardhats)) {
  addSuite(project.folder);
  after(project.remove);
}

const hardhat = (version, args, settings) => (env) =>
  hardhats[version].run([...args, '--no-compile'], {
    isOwn,
    settings,
    env: { ...env, SUBJECT: 'hardhat' },
  });
const withPackage = (SUBJECT, command) => (env) => plain.run(command, { ...env, SUBJECT });

export const VITEST = [process.execPath, bin('vitest'), 'run', '--testTimeout=20000', '--no-cache'];
const VITEST_IN_DOM = [...VITEST, '--environment=jsdom', '--pool=threads'];
const JEST = [process.execPath, bin('jest'), '--testTimeout=20000', '--transform={}'];
JEST.push(`--cacheDirectory=${scratch}/cache`, '--testRegex=jest.test.cjs');
const JEST_IN_DOM = [...JEST, '--env=jsdom', '--setupFiles=./polyfills.cjs'];
const MOCHA = [process.execPath, bin('mocha'), '--timeout=20000', 'globals.test.cjs'];
const NODE_TEST = [process.execPath, '--test', '--test-reporter=spec', 'node.test.cjs'];
const BUN = createRequire(import.meta.url).resolve(`@oven/bun-${machine}/bin/bun`);
const WORKERS = { mocha: { parallel: true, jobs: 2, timeout: 60_000 } };
const GLOBALS = ['test', 'globals.test.cjs'];
const WITH_NODE_TEST = ['--config', 'node-test.config.js', 'test', 'nodejs', 'node.test.cjs'];

/** Each host takes the suite's variables, and returns the exit code and the output. */
export const HOSTS = {
  'Hardhat 2': hardhat(2, GLOBALS),
  'Hardhat 2 with workers': hardhat(2, GLOBALS, WORKERS),
  'Hardhat 3': hardhat(3, GLOBALS),
  'Hardhat 3 with workers': hardhat(3, GLOBALS, WORKERS),
  'Hardhat 3 with node:test': hardhat(3, WITH_NODE_TEST),
  'ganache in mocha': withPackage('ganache', MOCHA),
  'ganache 6 in mocha': withPackage('ganache-cli', MOCHA),
  'ganache in node:test': withPackage('ganache', NODE_TEST),
  'ganache in Jest': withPackage('ganache', JEST),
  'ganache in Jest with a DOM': withPackage('ganache', JEST_IN_DOM),
  'ganache in vitest': withPackage('ganache', [...VITEST, 'vitest.test.mjs']),
  'ganache in vitest with a DOM': withPackage('ganache', [...VITEST_IN_DOM, 'vitest.test.mjs']),
  'the fixture of vitest': withPackage('fixture', [...VITEST, 'fixture.test.mjs']),
  'the fixture with a DOM': withPackage('fixture', [...VITEST_IN_DOM, 'fixture.test.mjs']),
  'ganache in Bun': withPackage('ganache', [BUN, 'test', '--timeout=20000', './bun.test.cjs']),
};

/** Returns how many tests have passed and failed, from the summary of any runner. */
export function countsOf(output) {
  const summary = /^ *Tests:? .*/m.exec(output)?.[0] ?? output;
  return ['pass', 'fail'].map((word) => {
    const found = new RegExp(`(\\d+) ${word}|^ℹ ${word} (\\d+)`, 'm').exec(summary);
    return Number(found?.[1] ?? found?.[2] ?? 0);
  });
}
