/** A cluster in a project with `Desk.sol`, which can be started again at the same ports. */

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { encodeDeployData, encodeFunctionData } from 'viem';
import { foundry, freePorts, praline, start } from '../lib/serve.mjs';
import { rpc } from './browser.mjs';
import { compile, writeProject } from './project.mjs';

export const ALICE = '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266';
export const BOB = '0x70997970c51812dc3a010c7d01b50e0d17dc79c8';
/** The address of Alice's first contract. */
export const DESK = '0x5fbdb2315678afecb367f032d93f642f64180aa3';

export const artifacts = compile('Desk.sol');
const { abi, bytecode } = artifacts.Desk;

export const dataOf = (functionName, ...args) => encodeFunctionData({ abi, functionName, args });
export const send = (url, tx) => rpc(url, 'eth_sendTransaction', { from: ALICE, ...tx });
export const deployDesk = (url) =>
  send(url, {
    data: encodeDeployData({ abi, bytecode: bytecode.object, args: [7n] }),
    value: '0x1',
  });

export async function serveDesk(nodes, ...flags) {
  const folder = mkdtempSync(join(tmpdir(), 'praline-desk-'));
  const out = writeProject(folder, artifacts);
  const port = await freePorts(nodes);
  let program;
  const cluster = {
    folder,
    urls: Array.from({ length: nodes }, (_, at) => `http://127.0.0.1:${port + at}`),
    async restart(...more) {
      await program?.stop();
      const args = [
        '--nodes',
        `${nodes}`,
        '--port',
        `${port}`,
        '--artifacts',
        out,
        ...flags,
        ...more,
      ];
      program = start(praline, args, { cwd: folder });
      await program.until(/Listening on /g, nodes);
    },
    async stop() {
      await program.stop();
      rmSync(folder, { recursive: true, force: true });
    },
  };
  await cluster.restart();
  return cluster;
}

/** Runs a copied command in a shell, and resolves to its output. */
export async function runCommand(command) {
  const env = { ...process.env, PATH: dirname(foundry('cast')) + delimiter + process.env.PATH };
  return (await promisify(execFile)('sh', ['-c', command], { env })).stdout.trim();
}

/** Repeats a check of something that no event announces, until it passes or the time is over. */
export async function eventually(check) {
  for (const end = Date.now() + 40_000; ; await setTimeout(100)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}
