/** Opens a transaction in a form, and runs it with changes at its own place in the chain. */

import { encode } from '../abi.js';
import { action } from '../action.js';
import { callStep, tracedView } from '../contract-console.js';
import { partOf } from '../decoder.js';
import { html } from '../draw.js';
import { field, parameterFields, readParameters, withChoices } from '../fields.js';
import { checksum, ether, grouped, short } from '../format.js';
import { readAddress, readCount, readEther, readValue } from '../input.js';
import { fixed, live } from '../load.js';
import { asOf } from '../moment.js';
import { artifactAt, decode, nameOf } from '../names.js';
import { addressLink, blockLink, deed, txLink, whenLoaded } from '../parts.js';
import { call } from '../rpc.js';
import { reportSent } from '../sent.js';

/** @typedef {import('../decoder.js').Argument} Argument */
/** @typedef {Record<string, string>} Fields */

/** @param {string} hash */
export function open(hash) {
  const current = live(() => call('eth_getTransactionByHash', hash));
  /** @type {any} the transaction as it was last seen in a block, so that a revert loses no input */
  let mined;
  const parts = fixed(() => load(mined));
  /** @param {any} tx */
  const content = (tx) => {
    if (tx?.blockNumber) mined = tx;
    if (!mined) return html`<p class="warning" role="status">This transaction is ${tx ? 'still pending' : 'not on the chain'}.</p>`;
    return whenLoaded(parts(), (/** @type {any} */ found) => view(mined, found, tx !== mined));
  };
  return { title: `Run ${short(hash)} again`, view: () => whenLoaded(current(), content) };
}

/** @param {any} tx */
async function load(tx) {
  const known = tx.to ? await decode(tx, tx.blockNumber) : undefined;
  /** @type {Argument[] | undefined} */
  const parts = known?.arguments;
  // Bytes after the arguments, or another encoding of them, would be lost in fields.
  const isWhole = parts && encode(parts, parts.map(({ value }) => value)).slice(2) === tx.input.slice(10);
  return isWhole ? { name: known.name, parts } : {};
}

/**
 * Writes a value as a field reads it.
 *
 * @param {import('../decoder.js').Param} param
 * @param {any} value
 * @returns {string}
 */
function textOf(param, value, isInList = false) {
  if (Array.isArray(value)) {
    const items = value.map((item, at) => textOf(partOf(param, at), item, true)).join(', ');
    return param.type === 'tuple' ? `(${items})` : `[${items}]`;
  }
  // A field cannot hold a line break.
  if (param.type === 'string') return isInList || /^["']|\p{Cc}|^$/u.test(value) ? JSON.stringify(value) : value;
  return param.type === 'address' ? addressText(value) : String(value);
}

/** @param {string} address */
const addressText = (address) => (/^Account \d+$/.test(nameOf(address) ?? '') ? nameOf(address) : checksum(address));

/**
 * @param {any} tx
 * @param {{ name?: string, parts?: Argument[] }} call
 * @param {boolean} isRemoved
 */
function view(tx, { name, parts }, isRemoved) {
  const inputs = parts && withChoices(parts, artifactAt(tx.to)?.enums);

  /** @param {Fields} fields */
  async function plan(fields) {
    const method = 'eth_sendTransaction';
    const common = {
      from: await readAddress(fields.from, 'From'),
      to: tx.to,
      value: await readEther(fields.value, 'Value'),
      accessList: tx.accessList?.length ? tx.accessList : undefined,
      blobVersionedHashes: tx.blobVersionedHashes,
      authorizationList: tx.authorizationList,
    };
    const step = inputs
      ? callStep(method, common, { name, inputs }, await readParameters(inputs, fields, tx.to))
      : { method, params: [{ ...common, data: await readValue({ name: 'Input', type: 'bytes' }, fields.data) }] };
    /** @type {any} */
    const request = step.params[0];
    // The original's limit is usually an estimate, which fits no other call.
    const isOriginal = request.data === tx.input && request.from === tx.from && request.value === tx.value;
    if (fields.gas.trim()) request.gas = `0x${(await readCount(fields.gas, 'Gas limit')).toString(16)}`;
    else if (isOriginal) request.gas = tx.gas;
    return [step];
  }

  return html`
    <header class="subject">
      <p class="crumb">Run again ${txLink(tx.hash)}</p>
      <h1 class="deed">${asOf(tx, () => deed(tx))}</h1>
      <p class="quiet">“Run” simulates the transaction at its original position in block ${blockLink(tx.blockNumber)}, without changing the chain. “Send” submits a new transaction${tx.to && html` to ${addressLink(tx.to)}`}.</p>
    </header>
    ${isRemoved && html`<p class="warning" role="status">This transaction is no longer on the chain, so you can only send it.</p>`}
    ${action(`again.${tx.hash}`, {
      kind: 'again',
      words: html`
        ${inputs ? parameterFields(inputs, parts.map((part) => textOf(part, part.value))) : field('data', 'Input', { value: tx.input })}
        ${field('from', 'From', { value: addressText(tx.from) })}
        ${field('value', 'Value, ETH', { value: ether(tx.value, 18).replaceAll(',', '') })}
        ${field('gas', 'Gas limit', { hint: `If empty, ${grouped(BigInt(tx.gas))} as in the original, or a new estimate after an edit` })}`,
      verb: 'Run',
      run: async (fields) => {
        if (isRemoved) throw new Error('The transaction has no position in a block any more.');
        return tracedView((await plan(fields))[0].params[0], tx);
      },
      other: { verb: 'Send', plan, report: reportSent },
    })}`;
}
