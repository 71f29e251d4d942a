// Verifies each value of a failed check from sources that the explanation does not use: the call
// trace, the compiler's storage layout, the states of earlier blocks, and a build with probes.

import assert from 'node:assert/strict';
import { id, solidityPackedKeccak256, toBeHex, toQuantity } from 'ethers';
import { abiTypeOf, partOf, placeOf } from '../../../src/page/storage/places.js';
import { squeezed } from './probes.mjs';

/** Returns a value that ethers has decoded as the stack would hold it. */
function wordOf(value) {
  const isBytes = typeof value === 'string' && value.length !== 42;
  return BigInt.asUintN(256, BigInt(isBytes ? value.padEnd(66, '0') : value));
}

/** Follows a path such as `orders[2].price` through decoded values. */
const follow = (values, path) =>
  (path.match(/[\w$]+/g) ?? []).reduce((value, step) => {
    if (!/^(\d+|length)$/.test(step)) return value.getValue(step);
    if (step !== 'length' || typeof value !== 'string') return value[step];
    return /^0x([\da-f]{2})*$/.test(value) && value !== '0x1f'
      ? value.length / 2 - 1
      : value.length;
  }, values);

/** Computes the slot of a name such as `slot 4[Account 0]+1`. */
export function slotOfKeys(name, addressOf) {
  let slot = BigInt(/^slot (\w+)/.exec(name)[1]);
  for (const [, key, offset = 0] of name.matchAll(/\[(.+?)\](?:\+(\d+))?/g)) {
    const words = [BigInt(addressOf(key)), slot];
    slot = BigInt(solidityPackedKeccak256(['uint256', 'uint256'], words)) + BigInt(offset);
  }
  return slot;
}

/** Reads a mapping's key as an explanation writes it. */
function keyOf({ type, choices }, text, addressOf) {
  if (type === 'address') return addressOf(text);
  if (type === 'bool') return text === 'true';
  if (text.startsWith('"')) return JSON.parse(text);
  const choice = choices?.indexOf(text.replace(/.*\./, '')) ?? -1;
  return choice >= 0 ? choice : text;
}

/** Returns how a variable is read from its slot's word. */
async function readerOf({ name, slot }, { layout, addressOf }) {
  const [isBare, low = 0, high = 255] =
    /^slot \w+(?:\[.*\](?:\+\d+)?)?(?:, bits (\d+) to (\d+))?$|\(EIP-1967\)$/.exec(name) ?? [];
  if (isBare && name.includes('['))
    assert.equal(slotOfKeys(name, addressOf), BigInt(slot), 'the keys lead to this slot');
  if (isBare) return (word) => BigInt.asUintN(high - low + 1, word >> BigInt(low));
  const roles = name.match(/(?<=\[)[A-Z_]+(?=\])/g) ?? [];
  const constants = new Map(roles.map((role) => [BigInt(id(role)), role]));
  const readKey = (param, text) => keyOf(param, text, addressOf);
  const place = await placeOf({ ...layout, constants }, name.replace(/\.length$/, ''), readKey);
  assert.equal(place.slot, BigInt(slot), 'the name has this slot');
  return (word) => {
    const [digits, type] = [partOf(word, place), abiTypeOf(place.type)];
    if (place.type.encoding === 'bytes') return (word % 2n ? word : word & 0xffn) / 2n;
    if (/^int\d+$/.test(type))
      return wordOf(BigInt.asIntN(4 * digits.length, BigInt(`0x${digits}`)));
    return BigInt(`0x${/^bytes\d+$/.test(type) ? digits.padEnd(64, '0') : digits}`);
  };
}

/** For each origin, returns the true word of a value. Without a result, nothing here can tell. */
const TRUTHS = {
  message: ({ name }, { frames, context }) =>
    ({
      'msg.sender': context.from,
      'tx.origin': frames[0].from,
      'address(this)': context.to,
      'msg.value': context.value ?? 0,
      'msg.data.length': frames.at(-1).input.length / 2 - 1,
    })[name],
  block: ({ name }, { block }) =>
    ({ 'block.timestamp': block.timestamp, 'block.number': block.number })[name],
  argument({ name }, { frames, abiOf }) {
    const { to, input } = frames.at(-1);
    const [, start, end] = /^msg\.data\[(\d+):(\d+)\]$/.exec(name) ?? [];
    if (start) return `0x${input.slice(2 + 2 * start, 2 + 2 * end).padEnd(64, '0')}`;
    const values = abiOf(to)?.parseTransaction({ data: input })?.args;
    return (
      values &&
      wordOf(
        follow(
          values,
          name.replace(/^argument (\d+)/, (_, number) => number - 1),
        ),
      )
    );
  },
  call({ name, word }, { frames, abiOf }) {
    const { calls = [] } = frames.at(-1);
    const [, called, path] = /^(?:success of )?[\w ]+\.(\w+)\(.*\)(.*)$/.exec(name) ?? [];
    const words = calls.flatMap(({ to, input, output, error }) => {
      if (name.startsWith('success of')) return BigInt(!error);
      const fragment = input.length >= 10 && abiOf(to)?.getFunction(input.slice(0, 10));
      if (!fragment || fragment.name !== called || error) return [];
      const results = abiOf(to).decodeFunctionResult(fragment, output);
      return wordOf(follow(results.length === 1 ? results[0] : results, path));
    });
    return words.find((one) => one === BigInt(word)) ?? words[0];
  },
  async storage(value, failure) {
    const { node, block, context, changes } = failure;
    assert.equal(value.address, context.to ?? value.address);
    if (!failure.layout && !value.name.startsWith('slot ')) return undefined;
    const read = await readerOf(value, failure);
    const before = read(
      BigInt(
        await node.call(
          'eth_getStorageAt',
          value.address,
          value.slot,
          toQuantity(block.number - 1),
        ),
      ),
    );
    if (value.writer?.kind === 'self') return assert.notEqual(before, BigInt(value.word));
    const bitsIn = (state) => read(BigInt(state[value.address]?.storage?.[value.slot] ?? 0));
    const last = changes.findLast(({ pre, post }) => bitsIn(pre) !== bitsIn(post));
    assert.deepEqual(
      value.writer,
      last ? { kind: 'transaction', ...last.writer } : { kind: 'never' },
    );
    return before;
  },
  computed({ name }, { sides, check }) {
    const side = sides.findLast(({ text }) => text === squeezed(name));
    if (side) return side.word;
    const inputs = check.values
      .filter((other) => other.name !== name)
      .sort((a, b) => b.name.length - a.name.length);
    const formula = inputs.reduce((text, input) => text.replaceAll(input.name, input.value), name);
    return /^[\d ()+*/%-]+$/.test(formula)
      ? wordOf(Function(`return ${formula.replace(/\d+/g, '$&n')}`)())
      : undefined;
  },
};

/** Resolves to whether a value could be verified, and rejects if it is wrong. */
export async function verify(value, failure) {
  const truth = await TRUTHS[value.origin]?.(value, failure);
  if (/^-?\d+$/.test(value.value))
    assert.equal(toBeHex(wordOf(BigInt(value.value)), 32), value.word);
  if (truth !== undefined) assert.equal(BigInt(value.word), BigInt(truth));
  return truth !== undefined;
}

/** A check is explained if it has values, and these include the sides that it has compared last. */
export function isExplained({ check, sides, isPanic }) {
  const statement = squeezed(check?.statement ?? '');
  const own = sides
    .slice(-2)
    .filter(({ comparison }) => !isPanic && statement.includes(comparison));
  const isShown = ({ isConstant, word }) =>
    isConstant || check.values.some((value) => BigInt(value.word) === word);
  return Boolean(check) && own.every(isShown);
}
