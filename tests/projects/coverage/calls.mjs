// Draws deployments and calls from a seed. Arguments come from small pools, so that many calls succeed.

import { Interface, ZeroAddress, getCreateAddress, id, toBeHex } from 'ethers';

/** @typedef {import('ethers').ParamType} ParamType */
/** @typedef {{from: string, to?: string, data: string, value: string, isView: boolean}} Call */

/** Accounts of the default mnemonic. The first only deploys. */
const [DEPLOYER, ...USERS] = [
  '0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266',
  '0x70997970C51812dc3A010C7d01b50e0d17dc79C8',
  '0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC',
  '0x90F79bf6EB2c4f870365E785982E1f101E93b906',
];

/** Returns a generator of whole numbers below its argument. */
export function generator(/** @type {string} */ seed) {
  let count = 0;
  return (/** @type {number} */ bound) => Number.parseInt(id(`${seed} ${count++}`).slice(2, 10), 16) % bound;
}

/**
 * Returns the calls of a round: a deployment of each contract, and then `count` calls. They depend on the ABIs, not on the code.
 * A constructor gets a user as `admin`, and an earlier contract by its name.
 *
 * @param {Record<string, any>} contracts the compiler's output by name, in the order of deployment
 * @param {{seed: string, round: number, count: number}} options
 * @returns {Call[]}
 */
export function callsOf(contracts, { seed, round, count }) {
  const below = generator(`${seed} ${round}`);
  const pick = (/** @type {readonly any[]} */ list) => list[below(list.length)];
  const names = Object.keys(contracts);
  const addresses = names.map((_, index) => getCreateAddress({ from: DEPLOYER, nonce: round * names.length + index }));
  const user = () => USERS[Math.max(0, below(5) - 2)];
  /** @type {(type: ParamType, length: number) => unknown} */
  const argument = (type, length) => {
    if (type.isTuple()) return type.components.map((component) => argument(component, length));
    if (type.isArray()) {
      const free = below(8) === 0 ? below(4) : length;
      return Array.from({ length: type.arrayLength < 0 ? free : type.arrayLength }, () => argument(type.arrayChildren, length));
    }
    const [, base, digits] = /^([a-z]+)(\d*)$/.exec(type.type) ?? [];
    const size = Number(digits);
    if (base === 'address') return below(4) > 0 ? user() : pick([ZeroAddress, ZeroAddress, ...addresses]);
    if (base === 'bool') return below(2) === 0;
    if (base === 'string') return pick(['', 'a', 'b', '12', '-7', '0x1f', 'a "quoted" text that is longer than one word of memory']);
    if (base === 'bytes' && !size) return pick(['0x', '0x', '0x01', '0x01ffc9a7', id('data'), `${id('r')}${'11'.repeat(32)}1b`]);
    if (base === 'bytes') return pick([toBeHex(0, 32), toBeHex(0, 32), '0x01ffc9a7'.padEnd(66, '0'), id('word')]).slice(0, 2 + 2 * size);
    const bits = base === 'int' ? size - 1 : size;
    const number = below(6) > 0 ? BigInt(below(4)) : (1n << BigInt(pick([bits, 1 + below(bits), 4]))) - 1n;
    return base === 'int' && below(2) === 0 ? -number : number;
  };
  const abis = names.map((name) => new Interface(contracts[name].abi));
  const deployments = names.map((name, index) => {
    const named = (/** @type {ParamType} */ input) => addresses[names.findIndex((other) => other.toLowerCase() === input.name.replace(/_$/, '').toLowerCase())];
    const values = abis[index].deploy.inputs.map((input) => named(input) ?? USERS[0]);
    // A set has at most one library to link, which comes first.
    const code = contracts[name].evm.bytecode.object.replaceAll(/__\$\w{34}\$__/g, addresses[0].slice(2));
    return { from: DEPLOYER, data: `0x${code}${abis[index].encodeDeploy(values).slice(2)}`, value: '0x0', isView: false };
  });
  // A function that changes state is three times as likely.
  const functions = abis.flatMap((abi, index) => {
    const fragments = abi.fragments.filter(({ type }) => type === 'function' || type === 'fallback');
    return fragments.flatMap((fragment) => Array(fragment.constant ? 1 : 3).fill({ abi, fragment, to: addresses[index] }));
  });
  const calls = Array.from({ length: count }, () => {
    const [{ abi, fragment, to }, length] = [pick(functions), below(3)];
    const values = fragment.inputs.map((/** @type {ParamType} */ input) => argument(input, length));
    const data = fragment.type === 'function' ? abi.encodeFunctionData(fragment, values) : pick(['0x', '0x12345678']);
    return { from: user(), to, data, value: `0x${fragment.payable ? below(3) : 0}`, isView: Boolean(fragment.constant) };
  });
  return [...deployments, ...calls];
}

/** Returns the contracts with code that a file of the compiler's output declares, in their order in its text. */
export function contractsOf(/** @type {any} */ output, /** @type {string} */ path, /** @type {string} */ text) {
  const names = [...text.matchAll(/^(?:contract|library) (\w+)/gm)].map(([, name]) => name);
  return Object.fromEntries(names.map((name) => [name, output.contracts[path][name]]));
}
