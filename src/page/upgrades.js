/** Finds the upgrades in a transaction, and warns of those that change the storage layout. */

import { keccak } from './abi.js';
import { html } from './draw.js';
import { plural, short } from './format.js';
import { fixed } from './load.js';
import { blockBefore, contractAtBlock } from './moment.js';
import { findContracts, knownContracts, layoutAt, nameOf } from './names.js';
import { call } from './rpc.js';
import { digitsOf, lengthAt } from './storage/places.js';
import { EVERY, shiftsBetween } from './storage/shifts.js';
import { pathView, valueView } from './storage/values.js';

/** @typedef {import('./storage/places.js').Place} Place */
/** @typedef {import('./storage/shifts.js').Shift} Shift */
/** @typedef {{ address: string, from: string, to: string } & Record<string, any>} Upgrade */

/** The slots in which a proxy keeps its implementation and its beacon (EIP-1967). */
const IMPLEMENTATION = '0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc';
const BEACON = '0xa3f0ad74e5423aebfd80d3ef4346578335a9a72aeaee59ff6cb3582b35133d50';
const UPGRADED = keccak('Upgraded(address)');

/** @param {string} [word] */
const addressIn = (word) => word && `0x${word.slice(-40)}`;

/** @type {(beacon: string, block: string) => Promise<string[]>} */
async function proxiesOf(beacon, block) {
  await findContracts();
  const all = knownContracts().flatMap((one) => (one.proxy?.kind === 'beacon' ? one.address : []));
  const words = await Promise.all(all.map((one) => call('eth_getStorageAt', one, BEACON, block)));
  return all.filter((_, at) => addressIn(words[at]) === beacon);
}

/** @type {(tx: any, logs: any[], diff: { pre: any, post: any }) => Promise<Upgrade[]>} */
export async function findUpgrades(tx, logs, { pre, post }) {
  const upgrades = [];
  for (const owner of Object.keys(post)) {
    const [before, after] = [pre, post].map((state) => state[owner]?.storage ?? {});
    // A beacon keeps its implementation in a slot of its choice, which its event gives away.
    const event = logs.findLast((log) => log.address === owner && log.topics[0] === UPGRADED);
    const isNamed = (/** @type {string} */ slot) => after[slot] === event?.topics[1];
    const slot = after[IMPLEMENTATION] ? IMPLEMENTATION : (Object.keys(after).find(isNamed) ?? '');
    let [from, to] = [before[slot], after[slot]].map(addressIn);
    if (before[BEACON]) {
      from = (await contractAtBlock(owner, blockBefore(tx.blockNumber))).proxy?.implementation;
      to = (await contractAtBlock(owner, tx.blockNumber)).proxy?.implementation;
    }
    if (!from || !to) continue;
    const isProxy = slot === IMPLEMENTATION || before[BEACON];
    for (const address of isProxy ? [owner] : await proxiesOf(owner, tx.blockNumber)) {
      upgrades.push({ address, from, to, tx, pre: pre[address], post: post[address] });
    }
  }
  return upgrades;
}

/** @type {(upgrade: Upgrade, slots: string[]) => Promise<bigint[]>} */
async function wordsBefore({ address, tx }, slots) {
  // Only a call can read in the middle of a block. Its code is PUSH32, SLOAD, MSIZE and MSTORE
  // for each slot, and then returns its memory.
  const stateOverrides = { [address]: { code: `0x7f${slots.join('5459527f')}545952596000f3` } };
  const options = { tracer: 'callTracer', txIndex: tx.transactionIndex, stateOverrides };
  const { output } = await call('debug_traceCall', { to: address }, tx.blockNumber, options);
  return slots.map((_, at) => BigInt(`0x${output.slice(2 + 64 * at, 66 + 64 * at)}`));
}

/** @type {(upgrade: Upgrade) => Shift[]} empty until both layouts are loaded */
export function shiftsOf(upgrade) {
  const [old, next] = [upgrade.from, upgrade.to].map((address) => layoutAt(address, undefined));
  return old && next ? (upgrade.shifts ??= shiftsBetween(old, next)) : [];
}

/** @type {(upgrade: Upgrade, shift: Shift, side: 'was' | 'now') => unknown} */
export function shiftedValue(upgrade, shift, side) {
  const { address, pre, post } = upgrade;
  const isList = shift[side].type.encoding === 'dynamic_array';
  const place = isList ? lengthAt(shift[side]) : shift[side];
  const { key, base, members } = place.type;
  const isNew = side === 'was' && shift.kind === 'replaced';
  if (isNew || key || base || members || place.path.includes(EVERY)) return '–';
  upgrade.slots ??= shiftsOf(upgrade).flatMap(({ was, now }) => [was.slot, now.slot]);
  upgrade.words ??= fixed(() => wordsBefore(upgrade, upgrade.slots.map(digitsOf)));
  const words = upgrade.words();
  const before = words.value?.[upgrade.slots.indexOf(place.slot)];
  if (before === undefined) return words.error ? '?' : '…';
  const slot = `0x${digitsOf(place.slot)}`;
  const after = BigInt(post?.storage?.[slot] ?? (pre?.storage?.[slot] ? 0 : before));
  return html`${isList && 'length '}${valueView(address, place, side === 'was' ? before : after)}`;
}

/** @param {Place} place */
const position = ({ slot, offset }) =>
  `slot ${slot < 10_000n ? slot : short(`0x${digitsOf(slot)}`)}${offset ? `, byte ${offset}` : ''}`;

/** @param {Shift} shift */
function explanation({ kind, was, now }) {
  if (kind === 'moved') return `moved from ${position(was)} to ${position(now)}`;
  if (kind === 'replaced') return `is new, in the place of ${was.path.join('')}`;
  const [a, b] = [was, now].map(({ type }) => type.label.replace(/[\w$]+\./g, ''));
  return a === b ? `has another definition of ${b}` : `changed from ${a} to ${b}`;
}

/** @type {(upgrades?: Upgrade[]) => unknown} one warning for each pair of implementations */
export const layoutWarnings = (upgrades = []) =>
  upgrades.map((upgrade) => {
    const { address, from, to } = upgrade;
    const [first, ...others] = upgrades.filter((one) => one.from === from && one.to === to);
    if (upgrade !== first || !shiftsOf(upgrade).length) return null;
    /** @param {Shift} shift */
    const row = (shift) =>
      html`<tr><th scope="row">${pathView(layoutAt(to, undefined), shift.now)} <small>${explanation(shift)}</small></th><td>${shiftedValue(upgrade, shift, 'was')}</td><td>${shiftedValue(upgrade, shift, 'now')}</td></tr>`;
    return html`<section class="changes warning"><h2>The storage layout has changed</h2>
      <p><a href="#/address/${address}/storage">The proxy</a> was upgraded from ${nameOf(from)} to ${nameOf(to)}, which reads the existing data differently. ${others.length > 0 && `This also affects ${plural(others.length, 'other contract')}.`}</p>
      <table><tr class="quiet"><td></td><th scope="col">before</th><th scope="col">after</th></tr>${shiftsOf(upgrade).map(row)}</table></section>`;
  });
