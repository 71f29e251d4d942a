/** Shows a number, and beside it what its name suggests that it means: an amount of a token, or a date. */

import { html } from './draw.js';
import { asAmount, asDate, asPrice } from './exact.js';
import { integer } from './format.js';
import { assetOf, contractShown } from './names.js';

/** @typedef {{ address?: string | null, item?: string, isDifference?: boolean }} Origin the contract, and its function, event, error or variable */

/** Above this, a number is an allowance without a limit rather than an amount. */
const AMOUNT_MAX = 2n ** 128n;
/** The years 2001 to 2286. */
const [TIME_MIN, TIME_MAX] = [10n ** 9n, 10n ** 10n];

const TIME = /(^| )(time|timestamp|date|deadline|expiry|expires|expiration|eta|maturity|clock)( |$)|(^| )(at|until|after|before|since|start|end|updated?)$/;
const NO_TIME = /(^| )(amount|assets|balance|debt|price|reserve|shares|supply|value)( |$)/;
const NO_AMOUNT = /(^| )(nonce|id|index|deadline)$/;
/** The items of a token whose numbers are amounts of it. */
const OF_TOKEN = /^_?(transfer(From)?|approv(e|al)|permit|mint|burn(From)?|(in|de)creaseAllowance|balance(Of|s)?|allowances?|totalSupply|cap|(ERC20)?Insufficient(Balance|Allowance))$/i;
/** The items of a vault (ERC-4626) whose other numbers are assets, and those where they are shares. */
const GIVES_ASSETS = /^(totalAssets|convertToAssets|(preview)?(mint|redeem)|(ERC4626Exceeded)?max(Deposit|Withdraw))$/i;
const GIVES_SHARES = /^(convertToShares|(preview)?(deposit|withdraw)|(ERC4626Exceeded)?max(Mint|Redeem))$/i;

/** The results of Chainlink's feeds, which stand-ins for tests often leave unnamed. */
const ROUND = ['roundId', 'answer', 'startedAt', 'updatedAt', 'answeredInRound'];

/**
 * @template {{ name?: string }} T
 * @param {string} item
 * @param {T[]} results
 */
export const namedResults = (item, results) =>
  /^(latest|get)RoundData$/.test(item) && results.length === ROUND.length ? results.map((result, at) => ({ ...result, name: result.name || ROUND[at] })) : results;

/**
 * `_updatedAt` → `updated at`
 *
 * @param {string} name
 */
const wordsOf = (name) => name.replace(/([a-z])([A-Z])/g, '$1 $2').replaceAll('_', ' ').trim().toLowerCase();

/**
 * Returns the token of which a number is an amount.
 *
 * @param {string} address of a contract with decimals
 * @param {string} item
 * @param {string} words of the number's own name
 */
function tokenOf(address, item, words) {
  const isOpen = !words || words === 'max';
  const isAssets = words === 'assets' || (isOpen && GIVES_ASSETS.test(item));
  const isShares = words === 'shares' || (isOpen && GIVES_SHARES.test(item));
  const asset = (isAssets || isShares) && assetOf(address);
  if (asset) return isAssets ? asset : address;
  // A vault's cap may count its assets or its shares.
  if (/^_?cap$/i.test(item) && assetOf(address)) return undefined;
  return OF_TOKEN.test(item) && !NO_AMOUNT.test(words) ? address : undefined;
}

/**
 * @param {bigint} value
 * @param {{ name?: string, type: string }} param
 * @param {Origin} origin
 * @returns {import('./exact.js').Reading}
 */
function readingOf(value, { name = '', type }, { address, item = '', isDifference }) {
  const words = wordsOf(name);
  if (!isDifference && value >= TIME_MIN && value < TIME_MAX && TIME.test(words || wordsOf(item)) && !NO_TIME.test(words)) return asDate(value);
  const decimals = address ? contractShown(address).decimals : undefined;
  if (!address || decimals === undefined || value >= AMOUNT_MAX) return [integer(value)];
  if (type === 'int256' && /^(latest )?answer$/.test(words || wordsOf(item))) return asPrice(value, decimals);
  const token = type === 'uint256' && tokenOf(address, item, words);
  const unit = token ? contractShown(token) : {};
  return unit.decimals === undefined ? [integer(value)] : asAmount(value, unit.decimals, unit.symbol);
}

/** @type {(reading: import('./exact.js').Reading, title: bigint) => unknown} */
export const readingView = ([exact, guess], title) => html`<span class="amount" title=${title}>${exact}</span>${guess && html` <span class="amount guess">(${guess})</span>`}`;

/**
 * @param {bigint} value
 * @param {{ name?: string, type: string }} param
 * @param {Origin} [origin]
 */
export const number = (value, param, origin = {}) => readingView(readingOf(value, param, origin), value);
