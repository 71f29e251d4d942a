// Makes providers of the real ganache and of the npm package, and runs one observation on each.

import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { praline, root } from '../../clients/lib/serve.mjs';

export const scratch = mkdtempSync(join(tmpdir(), 'praline-like-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));
cpSync(join(root, 'src/npm'), scratch, { recursive: true });
symlinkSync(join(root, 'tests/clients/node_modules'), join(scratch, 'node_modules'));
process.env.PRALINE_BINARY = praline;

const require = createRequire(import.meta.url);
export const ganache = require('ganache');
export const ours = require(scratch);
export const OPTIONS = require(join(scratch, 'lib/ganache-options.json'));

const silent = (options) => ({ ...options, logging: { logger: { log() {} }, ...options.logging } });
export const realProvider = (options) => ganache.provider(silent(options));
export const ourProvider = (options) => ours.provider({ ...silent(options), flags: ['--like', 'ganache', '--write-timeout', '30000'] });

/** Returns the helpers with which an observation asks a chain. */
export async function chainAt(request) {
  const rpc = (method, ...params) => request({ method, params });
  const accounts = await rpc('eth_accounts');
  const send = (fields) => rpc('eth_sendTransaction', { from: accounts[0], to: `0x${'12'.repeat(20)}`, ...fields });
  const head = () => rpc('eth_getBlockByNumber', 'latest', true);
  return {
    rpc,
    accounts,
    send,
    head,
    mined: async (...params) => (await rpc('evm_mine', ...params), head()),
    sent: async (fields) => rpc('eth_getTransactionByHash', await send(fields)),
    /** Returns the word that some instructions leave on the stack of a call. */
    async evaluate(code, fields) {
      const to = `0x${'34'.repeat(20)}`;
      return BigInt(await rpc('eth_call', { to, ...fields }, 'latest', { [to]: { code: `0x${code}60005260206000f3` } }));
    },
  };
}

export async function observed(provider, observe) {
  try {
    return await observe({ ...(await chainAt((call) => provider.request(call))), provider });
  } finally {
    await provider.disconnect();
  }
}

export const succeeds = (promise) => promise.then(() => true, () => false);
/** Returns the day of a block, on which two chains with a chosen time agree. */
export const dayOf = ({ timestamp }) => new Date(timestamp * 1000).toISOString().slice(0, 10);
