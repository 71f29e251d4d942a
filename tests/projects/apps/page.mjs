// An app that shows a stored number and its events. Like MetaMask, its wallet ignores a block
// number that has not grown, caches reads by block, and never uses a nonce twice.

/* global document, window */

import {
  connect,
  readContract,
  watchBlockNumber,
  watchContractEvent,
  writeContract,
} from '@wagmi/core';
import { createWalletClient, parseAbi, publicActions, toHex } from 'viem';
import { mnemonicToAccount } from 'viem/accounts';
import { config } from './wagmi.mjs';

const [chain] = config.chains;
const account = mnemonicToAccount(`${'test '.repeat(11)}junk`);
const signer = createWalletClient({
  account,
  chain,
  transport: config._internal.transports[chain.id],
}).extend(publicActions);
const cache = new Map();
let highest = 0;
let nextNonce = 0;

async function read(method, subject) {
  highest = Math.max(highest, Number(await signer.request({ method: 'eth_blockNumber' })));
  const request = { method, params: [subject, toHex(highest)] };
  const key = JSON.stringify(request);
  if (!cache.has(key)) cache.set(key, await signer.request(request));
  return cache.get(key);
}

window.ethereum = {
  on() {},
  removeListener() {},
  async request({ method, params }) {
    if (/accounts$/i.test(method)) return [account.address];
    if (method === 'eth_call') return read(method, params[0]);
    if (!method.endsWith('_sendTransaction')) return signer.request({ method, params });

    const nonce = Math.max(
      nextNonce,
      Number(await read('eth_getTransactionCount', account.address)),
    );
    nextNonce = nonce + 1;
    return signer.sendTransaction({ to: params[0].to, data: params[0].data, nonce });
  },
};

const contract = {
  address: '0x5FbDB2315678afecb367f032d93F642f64180aa3',
  abi: parseAbi([
    'function get() view returns (uint256)',
    'function set(uint256)',
    'event Set(uint256 value)',
  ]),
};
const show = (id, value) => (document.getElementById(id).textContent = value);

watchBlockNumber(config, {
  emitOnBegin: true,
  async onBlockNumber() {
    show(
      'value',
      await readContract(config, { ...contract, functionName: 'get' }).catch(() => 'none'),
    );
    show('wallet', Number(await read('eth_call', { to: contract.address })));
  },
});
const events = [];
watchContractEvent(config, {
  ...contract,
  onLogs(logs) {
    events.push(...logs.filter(({ removed }) => !removed).map(({ args }) => args.value));
    show('events', events.join(' '));
  },
});

const connected = connect(config, { connector: config.connectors[0] });
window.store = (value) =>
  connected.then(() =>
    writeContract(config, { ...contract, functionName: 'set', args: [BigInt(value)] }),
  );
