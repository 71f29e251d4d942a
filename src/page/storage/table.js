/** Shows variables as a table whose collections unfold. Only the slots of visible rows are read. */

import { html, keyed, redraw } from '../draw.js';
import { grouped, printable, short } from '../format.js';
import { live } from '../load.js';
import { call } from '../rpc.js';
import { digitsOf, entryAt, fixedLength, hashOf, itemAt, membersAt } from './places.js';
import { bytesView, pathView, valueView } from './values.js';

/** @typedef {import('./places.js').Place} Place */
/** @typedef {{ count: bigint, at: (index: number) => Place, isWhole?: boolean }} Children */

const [FIRST_PAGE, PAGE] = [10, 50];
/** An inner collection starts unfolded if it has at most this many siblings, and lies at most this deep. */
const UNFOLDED = 3;

/** @type {(places: Place[], isWhole: boolean) => Children} */
export const listOf = (places, isWhole) => ({ count: BigInt(places.length), at: (index) => places[index], isWhole });

export class StorageTable {
  /** @type {Map<bigint, () => { value?: bigint, error?: Error }>} */
  #words = new Map();
  /** @type {Map<string, boolean>} */
  #unfolded = new Map();
  /** @type {Map<string, number>} the number of rows, or of a string's slots, that the user has asked for */
  #shown = new Map();

  /** @param {import('./writes.js').Writes} writes */
  constructor(writes) {
    this.writes = writes;
    this.layout = writes.layout;
  }

  /** @type {(slot: bigint) => Promise<bigint>} */
  read = async (slot) => {
    const value = await call('eth_getStorageAt', this.writes.address, `0x${digitsOf(slot)}`, this.writes.block);
    // Under `--like ganache`, an empty slot has no digits.
    return value === '0x' ? 0n : BigInt(value);
  };

  /** @type {(label: string, children: Children) => unknown} */
  view(label, children) {
    return html`<table class="storage" aria-label=${label}>
      <thead><tr><th>${label}</th><th>Value</th><th class="slot">Slot</th><th>Type</th></tr></thead><tbody>${this.#rows(label, children, 0)}</tbody></table>`;
  }

  /** @param {bigint} slot */
  #word(slot) {
    const cell = this.#words.get(slot) ?? live(() => this.read(slot));
    this.#words.set(slot, cell);
    return cell();
  }

  /** @type {(id: string, count: bigint) => { shown: number, more: unknown }} */
  #page(id, count) {
    const shown = Math.min(Number(count), this.#shown.get(id) ?? FIRST_PAGE);
    return { shown, more: shown < count && html`<button class="plain" @click=${() => this.#shown.set(id, shown + PAGE) && redraw()}>Show more</button>` };
  }

  /** @type {(id: string, children: Children, depth: number) => unknown[]} */
  #rows(id, { count, at, isWhole }, depth) {
    const { shown, more } = isWhole ? { shown: Number(count), more: false } : this.#page(id, count);
    const rows = Array.from({ length: shown }, (_, index) => this.#row(at(index), depth, !depth || (count <= UNFOLDED && depth < UNFOLDED))).flat();
    return more ? [...rows, keyed(`more ${id}`, html`<tr .style=${`--depth: ${depth}`}><td colspan="2">${more} <small>${grouped(shown)} of ${grouped(count)}</small></td><td class="slot"></td><td></td></tr>`)] : rows;
  }

  /** @type {(place: Place, depth: number, startsUnfolded: boolean) => unknown[]} */
  #row(place, depth, startsUnfolded) {
    const id = `${place.slot} ${place.offset} ${place.path.length}`;
    const { value, children } = this.#content(id, place);
    // Upgradeable contracts reserve slots in arrays named `__gap`.
    const isUnfolded = this.#unfolded.get(id) ?? (startsUnfolded && !/^_+gap/.test(String(place.path[0])));
    const toggle = () => this.#unfolded.set(id, !isUnfolded) && redraw();
    const row = keyed(id, html`<tr .style=${`--depth: ${depth}`} data-row>
      <th scope="row">${Boolean(children?.count) && html`<button class="fold" aria-label="Show contents" aria-expanded=${String(isUnfolded)} @click=${toggle}></button>`}${pathView(this.layout, place)}</th>
      <td class=${children ? 'quiet' : null}>${value}</td>
      <td class="quiet slot" title="0x${digitsOf(place.slot)}">${place.slot < 10_000n ? String(place.slot) : short(`0x${digitsOf(place.slot)}`)}</td>
      <td class="quiet" title=${place.type.label}>${place.type.label}</td>
    </tr>`);
    return children && isUnfolded ? [row, ...this.#rows(id, children, depth + 1)] : [row];
  }

  /** @type {(id: string, place: Place) => { value: unknown, children?: Children }} */
  #content(id, place) {
    const [{ layout }, { type, slot }] = [this, place];
    const items = (/** @type {bigint} */ count) => ({
      value: `${grouped(count)} ${count === 1n ? 'item' : 'items'}`,
      children: type.base ? { count, at: (/** @type {number} */ index) => itemAt(layout, place, BigInt(index)) } : undefined,
    });
    if (type.members) return { value: `${type.members.length} ${type.members.length === 1 ? 'field' : 'fields'}`, children: listOf(membersAt(layout, place), true) };
    if (type.encoding === 'mapping') {
      const keys = [...(this.writes.keys.get(slot) ?? [])].sort();
      return { value: `${grouped(keys.length)} ${keys.length === 1 ? 'entry' : 'entries'} found`, children: { count: BigInt(keys.length), at: (index) => entryAt(layout, place, keys[index]) } };
    }
    if (type.base && type.encoding !== 'dynamic_array') return items(fixedLength(type));
    const { value: word, error } = this.#word(slot);
    if (error || word === undefined) return { value: missing(error) };
    if (type.encoding === 'dynamic_array') return items(word);
    return { value: type.encoding === 'bytes' && word % 2n ? this.#longBytes(id, place, word / 2n) : valueView(this.writes.address, place, word) };
  }

  /** @type {(id: string, place: Place, length: bigint) => unknown} */
  #longBytes(id, place, length) {
    const { shown, more } = this.#page(id, (length + 31n) / 32n);
    const start = hashOf(digitsOf(place.slot));
    const words = Array.from({ length: shown }, (_, index) => this.#word(start + BigInt(index)));
    const unread = words.find(({ value, error }) => error || value === undefined);
    if (unread) return missing(unread.error);
    const digits = words.map(({ value = 0n }) => digitsOf(value)).join('').slice(0, 2 * Number(length));
    return html`${bytesView(place, digits)}${more && html`… ${more} <small>${grouped(32 * shown)} of ${grouped(length)} bytes</small>`}`;
  }
}

/** @param {Error} [error] */
const missing = (error) => (error ? html`<em>${printable(error.message)}</em>` : '…');
