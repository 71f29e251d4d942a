// Makes and compiles small projects of Foundry and Hardhat 2, and starts a measuring node in them.

import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { Interface } from 'ethers';
import { praline, root } from '../../clients/lib/serve.mjs';
import { startNode, temporary } from '../node.mjs';

export const OWNER = '0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266';
const projects = join(root, 'tests/projects');
const machine = `${process.platform}-${process.arch === 'x64' ? 'amd64' : process.arch}`;
const forge = join(projects, `node_modules/@foundry-rs/forge-${machine}/bin/forge`);
export const run = (command, args, cwd, env = {}) => promisify(execFile)(command, args, { cwd, env: { ...process.env, ...env } });

/** The options of a test that needs forge. */
export const FORGE = { skip: !existsSync(forge) && `npm has no forge for ${machine}` };

/** The compiler in the environment of Python's clients, and the options of a test that needs it. */
export const vyper = join(dirname(process.env.PRALINE_PYTHON ?? '/usr/bin/python3'), 'vyper');
export const VYPER = { skip: FORGE.skip || (!existsSync(vyper) && 'the step `vyper` installs Vyper') };

function write(project, files) {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(project, path)), { recursive: true });
    writeFileSync(join(project, path), text);
  }
}

export const build = (project) => run(forge, ['build', '--offline', '--use', join(projects, 'foundry/solc')], project);

/** Returns the root of a compiled project of Foundry. */
export async function withForge(t, files) {
  const project = join(temporary(t), 'a/b/app');
  write(project, { 'foundry.toml': '', ...files });
  await build(project);
  return project;
}

/** Returns the root of a compiled project of Hardhat 2 with these settings. */
export async function withHardhat(t, solidity, files) {
  const project = temporary(t);
  const config = `${readFileSync(join(projects, 'hardhat2/hardhat.config.js'), 'utf8')}\nmodule.exports.solidity = ${JSON.stringify(solidity)};`;
  write(project, { 'hardhat.config.js': config, 'package.json': '{}', ...files });
  symlinkSync(join(projects, 'hardhat2/node_modules'), join(project, 'node_modules'));
  await run(process.execPath, ['node_modules/.bin/hardhat', 'compile'], project);
  return project;
}

/** Returns a node in a project, with helpers that take signatures and paths of artifacts. */
export async function measuring(t, cwd, flags = []) {
  const node = await startNode(t, ['--nodes', '1', '--ephemeral', '--coverage=', '--gas-report=', ...flags], { cwd });
  const request = (to, signature, ...args) => ({ from: OWNER, to, data: new Interface([`function ${signature}`]).encodeFunctionData(signature, args) });
  const deploy = async (path, edit = (code) => code) => {
    const { bytecode } = JSON.parse(readFileSync(join(cwd, path), 'utf8'));
    return (await node.call('eth_sendTransactionSync', { from: OWNER, data: edit(bytecode.object ?? bytecode) })).contractAddress;
  };
  return {
    ...node,
    request,
    deploy,
    send: (...call) => node.call('eth_sendTransactionSync', { ...request(...call), gas: '0x200000' }),
    trace: async (...call) => (await node.call('debug_stackTrace', request(...call))).text,
    command: (...args) => run(praline, [...args, '--url', node.url], cwd),
    rows: async () => (await node.call('debug_gasReport')).map((row) => `${row.source} ${row.contract}.${row.function} ${row.calls}`),
    /** Returns the hits of a file's lines by number, or `?` for an undecided line. */
    hits: async (path) => {
      const file = (await node.call('cluster_coverage')).files.find((own) => own.path === path);
      return Object.fromEntries(file.lines.map(({ line, hits, undecided }) => [line, undecided ? '?' : hits]));
    },
    gaps: async () => (await node.call('cluster_coverage')).gaps.map(({ kind, lines }) => [kind, lines]),
  };
}
