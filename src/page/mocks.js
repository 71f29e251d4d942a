/** Shows the mocks of an address, and clears them. */

import { decode, selector } from './abi.js';
import { action } from './action.js';
import { html } from './draw.js';
import { live } from './load.js';
import { listed, results, shown } from './parts.js';
import { call } from './rpc.js';
import { reason } from './trace.js';

/** @typedef {{ dataPrefix: string, data: string, reverts: boolean, failure?: object }} Mock */

/**
 * Returns a function that gives the present mocks of an address. They are asked for again with each change of the chain.
 *
 * @param {string} address
 * @returns {() => Mock[]}
 */
export function mocksOf(address) {
  /** @type {Map<string, object>} by data; a decoded error belongs to its object */
  const failures = new Map();
  /** @param {Mock} mock */
  const withFailure = (mock) => {
    if (mock.reverts && !failures.has(mock.data)) failures.set(mock.data, { to: address, input: '0x', output: mock.data, error: 'reverted' });
    return { ...mock, failure: failures.get(mock.data) };
  };
  const mocks = live(async () => (await call('anvil_mockedCalls', address)).map(withFailure));
  return () => mocks().value ?? [];
}

/**
 * Returns the parameters with their values, if the data has all of them.
 *
 * @param {any[] | undefined} params
 * @param {string} data
 */
function valuesIn(params, data) {
  try {
    return params && decode(params, data).map((/** @type {unknown} */ value, /** @type {number} */ at) => ({ ...params[at], value }));
  } catch {
    return undefined;
  }
}

/** @param {string} data */
const bytes = (data) => shown({ type: 'bytes' }, data);

/**
 * @param {string} address
 * @param {Mock[]} mocks
 * @param {any[]} [abi]
 */
export function mockList(address, mocks, abi = []) {
  const row = (/** @type {Mock} */ { dataPrefix, data, reverts, failure }) => {
    const item = abi.find((own) => own.type === 'function' && selector(own) === dataPrefix.slice(0, 10));
    const [origin, rest] = [{ address, item: item?.name }, `0x${dataPrefix.slice(10)}`];
    const [given, returned] = [valuesIn(item?.inputs, rest), valuesIn(item?.outputs, data)];
    const calls = item
      ? html`<b>${item.name}</b><span class="args">(${given ? listed(given, origin) : html`${rest !== '0x' && bytes(rest)}…`})</span>`
      : html`<b>${dataPrefix === '0x' ? 'each call' : bytes(dataPrefix)}</b>`;
    return html`<li>${calls} ${reverts ? html`<em>${reason(failure)}</em>` : html`<span class="returned">${returned?.length ? results(returned, origin) : bytes(data)}</span>`}</li>`;
  };
  return mocks.length > 0 && html`<section class="mocks">
    <h2>Mocks</h2>
    <ol class="logs">${mocks.map(row)}</ol>
    ${action(`mocks.${address}`, {
      words: 'Let these calls reach the contract again',
      verb: 'Clear',
      plan: () => [{ method: 'anvil_clearMockedCalls', params: [address] }],
    })}
  </section>`;
}
