/** Shows the names and values of places in storage. */

import { bytesOf } from '../abi.js';
import { html } from '../draw.js';
import { asWord } from '../exact.js';
import { grouped, printable, short } from '../format.js';
import { number, readingView } from '../numbers.js';
import { addressLink } from '../parts.js';
import { abiTypeOf, digitsOf, partOf } from './places.js';
import { constantName } from './slots.js';

/** @typedef {import('./layout.js').Layout} Layout */
/** @typedef {import('./places.js').Place} Place */

/** @param {string} digits */
const hex = (digits) => `0x${digits}`;

/** @param {string} digits */
const textOf = (digits) => printable(new TextDecoder().decode(bytesOf(`0x${digits}`)), Infinity);

/** @type {(place: Place, digits: string) => unknown} */
export const bytesView = ({ type }, digits) => (type.label === 'string' ? html`<q>${textOf(digits)}</q>` : `0x${digits}`);

/** @type {(layout: Layout, step: import('./places.js').Step, variable: unknown) => unknown} */
function stepView(layout, step, variable) {
  if (typeof step === 'string') return step;
  const { key, type } = step;
  const abiType = abiTypeOf(type);
  const keyView = () => {
    if (type.encoding === 'bytes') return abiType === 'string' ? `"${short(textOf(key), 80)}"` : hex(key);
    const value = BigInt(`0x${key}`);
    if (abiType === 'address') return addressLink(`0x${key.slice(24)}`);
    if (abiType === 'bool') return String(value > 0n);
    if (abiType.startsWith('int')) return String(BigInt.asIntN(256, value));
    if (abiType === 'bytes32' && !value && variable === '_roles') return 'DEFAULT_ADMIN_ROLE';
    if (abiType.startsWith('bytes')) return step.constant ?? constantName(layout, value) ?? hex(key.slice(0, 2 * Number(type.numberOfBytes)));
    return type.choices?.[Number(value)] ?? (value < 10n ** 24n ? String(value) : hex(key));
  };
  return html`<span class="key">[${keyView()}]</span>`;
}

/** @type {(layout: Layout, place: Place) => unknown} */
export const pathView = (layout, { path, slot }) =>
  html`<span title="Slot 0x${slot.toString(16)}"><span class="parent">${path.slice(0, -1).map((step) => stepView(layout, step, path[0]))}</span>${stepView(layout, path[path.length - 1], path[0])}${path.length === 1 && layout.storage.some(({ label, isUnsure }) => isUnsure && label === path[0]) && html` <small class="kind mocked">unsure</small>`}</span>`;

/**
 * Shows a number as an amount or a date, if the name of its place says so.
 *
 * @type {(address: string, place: Place, value: bigint, isDifference?: boolean) => unknown}
 */
export function numberView(address, { type, path: [variable, ...steps] }, value, isDifference = false) {
  const name = steps.filter((step) => typeof step === 'string').findLast((step) => step.startsWith('.'))?.slice(1);
  return number(value, { type: abiTypeOf(type), name }, { address, item: String(variable).split('.').at(-1), isDifference });
}

/** @type {(address: string, place: Place, word: bigint) => unknown} */
export function valueView(address, place, word) {
  const { type } = place;
  // A short string shares its slot with twice its length. The slot of a long string holds twice its length plus one.
  if (type.encoding === 'bytes') return word % 2n ? `${grouped(word / 2n)} bytes` : bytesView(place, digitsOf(word).slice(0, Number(word & 0xffn)));
  const [digits, abiType] = [partOf(word, place), abiTypeOf(type)];
  const value = BigInt(`0x${digits}`);
  if (/^uint\d*$/.test(abiType)) return type.choices?.[Number(value)] ?? numberView(address, place, value);
  if (/^int\d*$/.test(abiType)) return numberView(address, place, BigInt.asIntN(digits.length * 4, value));
  if (abiType === 'bool') return String(value > 0n);
  if (abiType === 'string') return bytesView(place, digits.replace(/(00)+$/, ''));
  if (!value) return '0';
  if (abiType === 'address') return addressLink(`0x${digits}`);
  return digits.length === 64 ? readingView(asWord(value), value) : hex(digits);
}

/**
 * Explains why variables are missing, and how to get them.
 *
 * @param {Layout | undefined} layout
 */
export function layoutHint(layout) {
  if (!layout) return html`<p class="quiet older hint">Praline needs a contract’s artifact to name its variables. Start the node in your project, or run <code>praline publish</code>.</p>`;
  if (layout.isOfVyper) return html`<p class="quiet older hint">Praline cannot name the variables of Vyper contracts, so it shows their raw slots.</p>`;
  return !layout.isComplete && html`<p class="quiet older hint">Some variables may be missing, because their positions could not be derived from the sources.
    ${layout.isDerived && html`To see them, add <code>extra_output = ["storageLayout"]</code> to foundry.toml, or <code>"storageLayout"</code> to <code>outputSelection</code> in your Hardhat config, and compile again.`}</p>`;
}
