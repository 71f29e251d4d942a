/** Starts one node in a project of one Solidity file. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeDeployData, encodeFunctionData } from 'viem';
import { freePorts, praline, start } from '../lib/serve.mjs';
import { rpc } from './browser.mjs';
import { compile, writeProject } from './project.mjs';

export async function serveProject(file, settings) {
  const folder = mkdtempSync(join(tmpdir(), 'praline-page-'));
  const artifacts = compile(file, settings);
  const port = await freePorts(1);
  const flags = ['--nodes', '1', '--port', `${port}`, '--ephemeral'];
  const program = start(praline, [...flags, '--artifacts', writeProject(folder, artifacts)], {
    cwd: folder,
  });
  await program.until(/Listening on /g);
  const url = `http://127.0.0.1:${port}`;
  const [from] = await rpc(url, 'eth_accounts');
  const send = (to, data, method = 'eth_sendTransactionSync') =>
    rpc(url, method, { from, to, data, gas: '0x400000' });
  return {
    url,
    from,
    program,
    send,
    encode: (name, functionName, ...args) =>
      encodeFunctionData({ abi: artifacts[name].abi, functionName, args }),
    async create(name, ...args) {
      const { abi, bytecode } = artifacts[name];
      return (await send(null, encodeDeployData({ abi, bytecode: bytecode.object, args })))
        .contractAddress;
    },
    async stop() {
      await program.stop();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
