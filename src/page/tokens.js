/** Shows balances of tokens, and who gained and lost which of them in a transaction. */

import { html } from './draw.js';
import { grouped, integer, money, units } from './format.js';
import { contractAt, decoded } from './names.js';
import { addressLink, unitLink } from './parts.js';

/** @typedef {{ token: string, from: string, to: string, amount: bigint, id?: bigint }} Move */

const NOBODY = `0x${'0'.repeat(40)}`;
const ETHER = 'ETH';
const ROWS_MAX = 100;

/**
 * Returns what a log says has moved, by ERC-20, ERC-721, ERC-1155 or wrapped ether.
 *
 * @param {any} log
 * @param {any[]} logs all of its transaction
 * @returns {Move[]}
 */
function movesOf(log, logs) {
  const event = decoded(log);
  const [a, b, c, d, e] = event?.arguments?.map((/** @type {any} */ { value }) => value) ?? [];
  const token = log.address;
  const isWrapped = () => contractAt(token)?.symbol?.startsWith('W') && !logs.some((other) => other.address === token && decoded(other)?.name === 'Transfer' && other.topics.includes(`0x${'0'.repeat(64)}`));
  switch (`${event?.name}(${event?.arguments?.map((/** @type {any} */ { type }) => type)})`) {
    case 'Transfer(address,address,uint256)':
      return [log.topics.length === 4 ? { token, from: a, to: b, amount: 1n, id: c } : { token, from: a, to: b, amount: c }];
    case 'TransferSingle(address,address,address,uint256,uint256)':
      return [{ token, from: b, to: c, amount: e, id: d }];
    case 'TransferBatch(address,address,address,uint256[],uint256[])':
      return d.map((/** @type {bigint} */ id, /** @type {number} */ at) => ({ token, from: b, to: c, amount: e[at] ?? 0n, id }));
    case 'Deposit(address,uint256)':
      return isWrapped() ? [{ token, from: NOBODY, to: a, amount: b }] : [];
    case 'Withdrawal(address,uint256)':
      return isWrapped() ? [{ token, from: a, to: NOBODY, amount: b }] : [];
    default:
      return [];
  }
}

/**
 * Returns the ether that a frame and those in it have paid.
 *
 * @param {any} frame
 * @returns {Move[]}
 */
function paymentsOf(frame) {
  if (frame.error) return [];
  const pays = frame.to && !['DELEGATECALL', 'CALLCODE'].includes(frame.type) && BigInt(frame.value ?? 0) > 0n;
  const own = pays ? [{ token: ETHER, from: frame.from, to: frame.to, amount: BigInt(frame.value) }] : [];
  return [...own, ...(frame.calls ?? []).flatMap(paymentsOf)];
}

/**
 * Shows the net change of each holder, without the fee.
 *
 * @param {any[]} logs
 * @param {any} [trace] the outermost frame
 */
export function gainsAndLosses(logs, trace) {
  /** @type {Map<string, Map<string, Move>>} */
  const holders = new Map();
  for (const move of [...logs.flatMap((log) => movesOf(log, logs)), ...(trace ? paymentsOf(trace) : [])]) {
    for (const [holder, change] of /** @type {[string, bigint][]} */ ([[move.from, -move.amount], [move.to, move.amount]])) {
      // Tokens are minted from the zero address, and burnt to it.
      if (holder === NOBODY && move.token !== ETHER) continue;
      const [assets, key] = [holders.get(holder) ?? new Map(), `${move.token} ${move.id}`];
      holders.set(holder, assets.set(key, { ...move, amount: (assets.get(key)?.amount ?? 0n) + change }));
    }
  }
  const rows = [...holders].map(([holder, assets]) => ({ holder, changes: [...assets.values()].filter((move) => move.amount) })).filter(({ changes }) => changes.length);
  /** @param {Move[]} changes */
  const cell = (changes) => html`<td>${changes.slice(0, ROWS_MAX).map((move) => html`<div>${asset(move)}</div>`)}${changes.length > ROWS_MAX && `… ${grouped(changes.length)} in all`}</td>`;
  return rows.length > 0 && html`<section>
    <h2>Gains and losses</h2>
    <table class="flows"><tr><th scope="col">Holder</th><th scope="col">Gained</th><th scope="col">Lost</th></tr>${rows.slice(0, ROWS_MAX).map(({ holder, changes }) => html`<tr>
      <td>${addressLink(holder)}</td>${cell(changes.filter((move) => move.amount > 0n))}${cell(changes.filter((move) => move.amount < 0n))}
    </tr>`)}</table>
    ${rows.length > ROWS_MAX && html`<p class="quiet older">${grouped(rows.length - ROWS_MAX)} more holders are left out.</p>`}
  </section>`;
}

/** @param {Move} move */
function asset({ token, amount: change, id }) {
  const [sign, size] = change > 0n ? ['+', change] : ['−', -change];
  if (token === ETHER) return `${sign}${money(size)}`;
  if (id !== undefined) return html`${sign}${size > 1n && `${grouped(size)} `}${unitLink(token)} #${integer(id)}`;
  return html`${sign}${balance(size, token)}`;
}

/**
 * Shows an amount with a link to its token.
 *
 * @param {bigint} value
 * @param {string} token
 */
export function balance(value, token) {
  const decimals = contractAt(token)?.decimals;
  return html`<span title=${value}>${decimals === undefined ? integer(value) : units(value, decimals)}</span> ${unitLink(token)}`;
}
