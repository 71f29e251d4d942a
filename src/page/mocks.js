/** Shows the mocks of an address, and clears them. */

import { selector, signature } from './abi.js';
import { answers, expireAnswers } from './decoder.js';
import { html } from './draw.js';
import { checksum, printable } from './format.js';
import { action, live, rpcUrl } from './parts.js';
import { call } from './rpc.js';
import { sh } from './shell.js';

/** @typedef {{ dataPrefix: string, data: string, reverts: boolean }} Mock */

/** The mark of a result that a mock has given. */
export const mockedMark = () => html` <small class="kind mocked">mocked</small>`;

/**
 * Returns a function that gives the present mocks of an address. They are asked for again with each change of the chain.
 *
 * @param {string} address
 * @returns {() => Mock[]}
 */
export function mocksOf(address) {
  const mocks = live(() => call('anvil_mockedCalls', address));
  return () => mocks(answers.version).value ?? [];
}

/**
 * @param {string} address
 * @param {Mock[]} mocks
 * @param {any[]} [abi]
 */
export function mockList(address, mocks, abi = []) {
  const row = (/** @type {Mock} */ { dataPrefix, data, reverts }) => {
    const item = abi.find((own) => own.type === 'function' && selector(own) === dataPrefix.slice(0, 10));
    const calls = item ? `${signature(item)} ${dataPrefix.slice(10)}` : dataPrefix === '0x' ? 'each call' : dataPrefix;
    return `${printable(calls.trim(), 200)} ${reverts ? 'reverts with' : 'returns'} ${printable(data, 200)}\n`;
  };
  return mocks.length > 0 && html`<section class="mocks">
    <h2>Mocks</h2>
    <pre class="console">${mocks.map(row)}</pre>
    ${action(`mocks.${address}`, /** @type {any} */ ({
      words: 'Let these calls reach the contract again',
      verb: 'Clear',
      run: () => call('anvil_clearMockedCalls', address).then(expireAnswers),
      command: () => sh`cast rpc anvil_clearMockedCalls ${checksum(address)} -r ${rpcUrl()}`,
    }))}
  </section>`;
}
