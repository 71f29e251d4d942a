/** Opens a transaction in a form, and runs it with changes at its own place in the chain. */

import { encode } from '../abi.js';
import { etherOf, explained, tracedView, valuesOf } from '../contract-console.js';
import { partOf } from '../decoder.js';
import { html } from '../draw.js';
import { checksum, ether, short } from '../format.js';
import { asOf } from '../moment.js';
import { addressOf, decode, nameOf } from '../names.js';
import { action, addressLink, blockLink, deed, gap, loading, txLink, whenLoaded } from '../parts.js';
import { call } from '../rpc.js';

/** @typedef {import('../decoder.js').Argument} Argument */
/** @typedef {Record<string, string>} Fields */

/** @param {string} hash */
export function open(hash) {
  const found = loading(load(hash));
  return { title: `Run ${short(hash)} again`, view: () => whenLoaded(found, view) };
}

/** @param {string} hash */
async function load(hash) {
  const tx = await call('eth_getTransactionByHash', hash);
  if (!tx?.blockNumber) throw new Error('This transaction is not in the chain.');
  const known = tx.to ? await decode(tx, tx.blockNumber) : undefined;
  /** @type {Argument[] | undefined} */
  const parts = known?.arguments;
  // Bytes after the arguments, or another encoding of them, would be lost in fields.
  const isWhole = parts && encode(parts, parts.map(({ value }) => value)).slice(2) === tx.input.slice(10);
  return { tx, parts: isWhole ? parts : undefined };
}

/**
 * Writes a value as a field reads it.
 *
 * @param {import('../decoder.js').Param} param
 * @param {any} value
 * @returns {string}
 */
function textOf(param, value, isInList = false) {
  if (Array.isArray(value)) return `[${value.map((item, at) => textOf(partOf(param, at), item, true)).join(', ')}]`;
  // A field cannot hold a line break.
  if (param.type === 'string') return isInList || /^"|\p{Cc}|^$/u.test(value) ? JSON.stringify(value) : value;
  return param.type === 'address' ? addressText(value) : String(value);
}

/** @param {string} address */
const addressText = (address) => (/^Account \d+$/.test(nameOf(address) ?? '') ? nameOf(address) : checksum(address));

/** @param {{ tx: any, parts?: Argument[] }} found */
function view({ tx, parts }) {
  /** @param {Fields} fields */
  const request = (fields) => ({
    from: addressOf(fields.from),
    to: tx.to,
    data: parts ? tx.input.slice(0, 10) + encode(parts, valuesOf(parts, fields, tx.to)).slice(2) : fields.data.trim(),
    value: etherOf(fields.value),
    gas: `0x${BigInt(fields.gas.replace(/[,_]/g, '')).toString(16)}`,
    accessList: tx.accessList?.length ? tx.accessList : undefined,
    blobVersionedHashes: tx.blobVersionedHashes,
    authorizationList: tx.authorizationList,
  });
  /** @type {(label: string, name: string, value: string) => unknown} */
  const field = (label, name, value) => html`<label><span>${label}</span>${gap(name, value, label, 60)}</label>`;
  return html`
    <header class="subject">
      <p class="crumb">Run again ${txLink(tx.hash)}</p>
      <h1 class="deed">${asOf(tx, () => deed(tx))}</h1>
      <p class="quiet">“Run” simulates the transaction at its original position in block ${blockLink(tx.blockNumber)}, without changing the chain. “Send” submits a new transaction${tx.to && html` to ${addressLink(tx.to)}`}.</p>
    </header>
    ${action(`again.${tx.hash}`, /** @type {any} */ ({
      kind: 'again',
      words: html`
        ${parts?.map((part, at) => field(part.name || part.type, `arg${at}`, textOf(part, part.value))) ?? field('Input', 'data', tx.input)}
        ${field('From', 'from', addressText(tx.from))}
        ${field('Value, ETH', 'value', ether(tx.value, 18).replaceAll(',', ''))}
        ${field('Gas limit', 'gas', String(BigInt(tx.gas)))}`,
      verb: 'Run',
      run: (/** @type {Fields} */ fields) => tracedView(request(fields), tx),
      other: {
        verb: 'Send',
        run: async (/** @type {Fields} */ fields) => txLink(await call('eth_sendTransaction', request(fields)).catch(explained(tx.to)), 'Sent'),
      },
    }))}`;
}
