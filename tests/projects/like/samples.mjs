// Replays the sample of each method (tests/cluster/rpc/methods.txt) on one node, together with variants of it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../clients/lib/serve.mjs';
import { requesterOf, send } from './nodes.mjs';

export const SAMPLES = readFileSync(join(root, 'tests/cluster/rpc/methods.txt'), 'utf8')
  .split('\n')
  .filter((line) => /^[!\w]/.test(line))
  .map((line) => line.split(' | '))
  .map(([name, params]) => ({ method: name.replace('!', ''), params, prepares: name[0] === '!' }));

const [ACCOUNT, OTHER] = ['0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266', '0x70997970c51812dc3a010c7d01b50e0d17dc79c8'];
const [STRANGER, NAKED, REVERTER] = ['5a', 'ab', 'de'].map((byte) => `0x${byte.repeat(20)}`);
/** Creates a contract that stores 7 in slot 1, emits a log, and calls the address 0xbeef. */
const CREATION_CODE = '0x7460076001556001' + '5f5fa1' + '5f5f5f5f5f61beef5af100' + '5f526015600bf3';
const TYPED = { types: { EIP712Domain: [], Note: [{ name: 'text', type: 'string' }] }, primaryType: 'Note', domain: {}, message: { text: 'hi' } };
/** The placeholders that the results of preparing lines fill. */
const RESULTS = { evm_snapshot: 'SNAPSHOT', eth_sendTransaction: 'PENDING', eth_newFilter: 'FILTER', anvil_dumpState: 'DUMP' };

/** Each function rewrites a sample. A variant that equals its sample is left out. */
const VARIANTS = {
  'unknown hash': (params) => params.replace(/\$(TX|BLOCK|CODEHASH|FILTER|PENDING)\b/g, '$UNKNOWN'),
  'unknown block': (params) => params.replace('"latest"', '"0x9999"'),
  pending: (params) => params.replace('"latest"', '"pending"'),
  revert: (params) => params.replace(/"to": "\$\w+"/, '"to": "$REVERTER"').replace('$TX', '$FAILED'),
  'no prefix': (params) => params.replace(/"\$(ACCOUNT|CONTRACT|NAKED|STRANGER|TX)"/g, '"$BARE$$$1"'),
  numbers: (params) => params.replace(/"0x(\d)"/g, '$1'),
};

const hex = (number, width = 0) => `0x${number.toString(16).padStart(width, '0')}`;

/** Mines the blocks to which the samples refer, and returns the values of the placeholders. */
async function prepare(server, ask) {
  const mined = async (fields) => {
    const hash = await ask('eth_sendTransaction', { from: ACCOUNT, gas: '0x40000', ...fields });
    await server.settle?.();
    return ask('eth_getTransactionReceipt', hash);
  };
  await ask('anvil_setBalance', STRANGER, hex(10n ** 20n));
  await ask('anvil_setCode', REVERTER, '0x60015ffd');
  const { contractAddress: CONTRACT } = await mined({ data: CREATION_CODE });
  const { transactionHash: FAILED, blockHash: PARENT } = await mined({ to: REVERTER });
  const { transactionHash: TX, blockHash: BLOCK, logs } = await mined({ to: CONTRACT });
  assert.equal(logs.length, 1);
  return {
    ACCOUNT, OTHER, STRANGER, NAKED, REVERTER, CONTRACT, FAILED, PARENT, TX, BLOCK,
    CODEHASH: (await ask('web3_sha3', await ask('eth_getCode', CONTRACT, 'latest'))),
    SIGNATURE: await ask('eth_sign', ACCOUNT, '0x68656c6c6f'),
    TYPED: JSON.stringify(TYPED),
    ZERO: hex(0, 64),
    UNKNOWN: hex(0x77, 64),
  };
}

/** Returns the responses to the samples of these methods, by `method` or `method (variant)`. */
export async function responsesOf(server, methods, networkUrl) {
  const ask = (method, ...params) => requesterOf(server)({ method, params });
  const [values, responses] = [await prepare(server, ask), new Map()];
  let count = 0;
  async function respond(method, params) {
    count += 1;
    Object.assign(values, { N: hex(count), BYTE: 'aa', WORD: hex(count, 64), GWEI: hex(1e9 + count), GAS: hex(3e7 + count), TIME: hex(4e9 + 1e4 * count) });
    if (params.includes('$NONCE')) values.NONCE = await ask('eth_getTransactionCount', ACCOUNT, 'latest');
    if (params.includes('"$RAW"')) values.RAW = await ask('eth_signTransaction', { from: OTHER, to: NAKED, gas: '0x5208', gasPrice: hex(9e9) });
    const filled = params.replace(/(\$BARE|0x63)?\$([A-Z]+)/g, (_, prefix, name) => (prefix ? prefix.replace('$BARE', '') + values[name].slice(2) : values[name]));
    // One sample names a network of Praline's config, where anvil needs a URL.
    const [response] = await send(server, [method, ...JSON.parse(filled.replace('"mainnet"', `"${networkUrl}"`))]);
    await server.settle?.();
    return response;
  }
  for (const { method, params, prepares } of SAMPLES.filter((sample) => methods.includes(sample.method))) {
    const response = await respond(method, params);
    if (prepares) {
      values[RESULTS[method]] = response.result;
      continue;
    }
    responses.set(method, response);
    for (const [name, vary] of Object.entries(VARIANTS)) {
      if (vary(params) !== params) responses.set(`${method} (${name})`, await respond(method, vary(params)));
    }
  }
  return responses;
}
