// Deploys the contracts of Failing.sol, and lists calls that fail.

import { readFileSync } from 'node:fs';
import { Interface } from 'ethers';

/** @typedef {{request(call: {method: string, params?: unknown[]}): Promise<any>}} Provider */

const NO_CODE = `0x${'12'.repeat(20)}`;

/**
 * @param {Provider} provider
 * @param {string} artifacts
 * @returns {Promise<Record<string, object>>} the calls by name
 */
export async function failingCalls(provider, artifacts) {
  const [from] = await provider.request({ method: 'eth_accounts' });
  let library = NO_CODE;
  const read = (/** @type {string} */ name) => JSON.parse(readFileSync(`${artifacts}/sources/Failing.sol/${name}.json`, 'utf8'));
  const creation = (/** @type {string} */ name, /** @type {unknown[]} */ ...args) => {
    const { abi, bytecode } = read(name);
    return { from, data: bytecode.replace(/__\$\w+\$__/g, library.slice(2)) + new Interface(abi).encodeDeploy(args).slice(2) };
  };
  const deploy = async (/** @type {string} */ name, /** @type {unknown[]} */ ...args) => {
    const hash = await provider.request({ method: 'eth_sendTransaction', params: [creation(name, ...args)] });
    return (await provider.request({ method: 'eth_getTransactionReceipt', params: [hash] })).contractAddress;
  };
  const caller = (/** @type {string} */ name, /** @type {string} */ to) => {
    const abi = new Interface(read(name).abi);
    return (/** @type {string} */ method, /** @type {unknown[]} */ ...args) => ({ from, to, data: abi.encodeFunctionData(method, args) });
  };
  library = await deploy('Linked');
  const [v, r, strict, closed] = [await deploy('Vault'), await deploy('Router'), await deploy('Strict'), await deploy('Proud')];
  const [vault, router, proxy] = [caller('Vault', v), caller('Router', r), caller('Vault', await deploy('Proxy', v))];
  const value = '0x7';
  return {
    'custom error': vault('take', 3),
    'custom error without arguments': vault('closed'),
    'custom error with many types': vault('refuse'),
    'custom error with a struct': vault('unfilled'),
    'reason': vault('reason', 1),
    'no reason': vault('silent', 1),
    'modifier': vault('guarded'),
    'inherited function': vault('inherited'),
    'assert': vault('asserts', 1),
    'underflow': vault('subtract', 1),
    'division by zero': vault('divide', 0),
    'index': vault('item', 1),
    'pop': vault('pop'),
    'enum': vault('kind', 7),
    'internal functions': vault('deep', 0),
    'free function': vault('free', 1),
    'internal library': vault('half', 1),
    'linked library': vault('third', 1),
    'out of gas': { ...vault('spin'), gas: '0x186a0' },
    'invalid opcode': vault('invalid'),
    'unknown selector': { from, to: v, data: '0xdeadbeef' },
    'ether without receive': { from, to: v, value },
    'value to a function': { ...vault('take', 30), value },
    'short call data': { from, to: v, data: vault('take', 30).data.slice(0, 20) },
    'inner call': router('swap', v, 3),
    'two inner calls': router('relay', r, v),
    'caught, then reverted': router('recover', v),
    'ignored, then required': router('ignore', v),
    'short return data': router('expect', v),
    'result of an address without code': router('expect', NO_CODE),
    'address without code': router('miss', NO_CODE),
    'inner unknown selector': router('miss', v),
    'inner call with value': { ...router('pay', v), value },
    'inner constructor': router('make', 1),
    'constructor': creation('Picky', 1),
    'value to a constructor': { ...creation('Picky', 9), value },
    'fallback': { from, to: strict, data: '0xdeadbeef' },
    'value to a fallback': { from, to: strict, data: '0xdeadbeef', value },
    'receive': { from, to: closed, value },
    'proxy': proxy('take', 3),
    'proxy and internal functions': proxy('deep', 0),
    'code too large': creation('Huge'),
  };
}
