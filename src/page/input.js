/**
 * Reads the text of fields. The page resolves names and the units of tokens, and the node reads
 * numbers and bytes with the parser that cast uses.
 */

import { readList } from './abi.js';
import { partOf, valueOf } from './decoder.js';
import { grouped } from './format.js';
import { contractAtBlock } from './moment.js';
import { addressOf, contractAt, findContracts } from './names.js';
import { call, isOutage } from './rpc.js';

/** @typedef {import('./decoder.js').Param} Param */

/** The errors of a node that lacks the method, or keeps it from this viewer. */
const UNAVAILABLE = [-32601, 4100];
const ETHER_UNIT = /\s*(ether|eth|gwei|wei|nanoether|nano)$/i;
const NO_COMMA = 'a number without commas, such as 1000 or 1.5';

/** @type {(label: string, expected: string) => Error} */
const refusal = (label, expected) => new Error(`${label}: enter ${expected}`);

/** @type {(type: string, text: string, wrong: Error) => Promise<any>} */
async function parse(type, text, wrong) {
  if (!text) throw wrong;
  try {
    return valueOf({ name: '', type }, await call('cluster_parseValue', type, text));
  } catch (error) {
    throw isOutage(error) || UNAVAILABLE.includes(/** @type {any} */ (error).code) ? error : wrong;
  }
}

/**
 * Writes a number and its unit as the node's parser wants them.
 *
 * @type {(text: string, label: string, defaultUnit?: string) => string}
 */
function numberText(text, label, defaultUnit = '') {
  // In `1,500`, a comma may group digits or begin the decimals.
  if (text.includes(',')) throw refusal(label, NO_COMMA);
  const [suffix = '', unit = defaultUnit] = ETHER_UNIT.exec(text) ?? [];
  const digits = text.slice(0, text.length - suffix.length).replaceAll('_', '');
  // The parser would read the fraction of a hex number as decimal.
  if (!digits || /^[+-]?0[box].*\./i.test(digits)) return '';
  const known = unit.toLowerCase().replace(/^eth$/, 'ether');
  return `${digits.replace(/^([+-]?)\./, '$10.')} ${known}`.trim();
}

/** @type {(text: string, label?: string) => Promise<string>} resolves to wei, as a quantity */
export async function readEther(text, label = 'Ether') {
  const wrong = refusal(label, 'an amount such as 1.5 or 20 gwei, in whole wei and not negative');
  const wei = await parse('uint256', numberText(text.trim(), label, 'ether'), wrong);
  return `0x${wei.toString(16)}`;
}

/** @type {(text: string, label: string, most?: number) => Promise<number>} */
export async function readCount(text, label, most = Number.MAX_SAFE_INTEGER) {
  const wrong = refusal(label, 'a whole number such as 1000');
  // A count has no decimals, so its commas can only group digits.
  const digits = text.trim().replace(/(?<=\d),(?=\d{3}(,|$))|_/g, '');
  if (ETHER_UNIT.test(digits)) throw wrong;
  const count = await parse('uint256', digits, wrong);
  if (count > most) throw refusal(label, `at most ${grouped(most)}`);
  return Number(count);
}

/** @type {(name: string) => Promise<string | undefined>} */
async function findAddress(name) {
  const known = () => /^(?:0x)?([\da-f]{40})$/i.exec(addressOf(name).trim())?.[1];
  if (name && !known()) await findContracts();
  const digits = known();
  return digits && `0x${digits.toLowerCase()}`;
}

/** @type {(text: string, label: string) => Promise<string>} */
export async function readAddress(text, label) {
  const address = await findAddress(text.trim());
  if (!address) throw refusal(label, 'an address, or a name such as Account 1');
  return address;
}

/**
 * @param {Param} param
 * @param {string} text
 * @param {string} label
 * @param {string} [contract] whose own symbol is preferred to that of a namesake
 */
async function readInteger({ type, choices }, text, label, contract) {
  if (choices) {
    const named = choices.indexOf(text.replace(/^([a-z_$][\w$]*\.)+/i, ''));
    const wrong = refusal(label, `one of ${choices.join(', ')}`);
    const value = named >= 0 ? BigInt(named) : /^\d/.test(text) && (await parse(type, text, wrong));
    if (value === false || value >= choices.length) throw wrong;
    return value;
  }
  const wrong = refusal(
    label,
    `a whole number that fits ${type}, such as 42, 0x2a, 1.5e18 or 2 gwei`,
  );
  const [, amount, exponent = 0, symbol] = /^(-?[\d,_.]+)(?:e(\d{1,2}))?\s+(\S+)$/.exec(text) ?? [];
  if (!symbol || !symbol.replace(ETHER_UNIT, ''))
    return parse(type, numberText(text, label), wrong);
  const isOwn = contract && contractAt(contract).symbol?.toLowerCase() === symbol.toLowerCase();
  const token = isOwn ? contract : await findAddress(symbol);
  const { decimals } = token ? await contractAtBlock(token) : { decimals: undefined };
  if (decimals === undefined)
    throw refusal(label, `a known unit: no token has the symbol ${symbol}`);
  const scaled = `${numberText(amount, label)}e${decimals + Number(exponent)}`;
  return parse(
    type,
    scaled,
    refusal(label, `an amount that fits ${type}, with at most ${decimals} decimals`),
  );
}

/** @type {(param: Param, item: any, label: string, contract?: string) => Promise<any>} */
async function readItem(param, item, label, contract) {
  const { type, components = [] } = param;
  const [isArray, length] = /\[(\d*)\]$/.exec(type) ?? [];
  if (isArray || type === 'tuple') {
    const count = isArray ? length && Number(length) : components.length;
    if (!Array.isArray(item) || (count !== '' && item.length !== count)) {
      const members = components.map((member) => member.name || member.type).join(', ');
      throw refusal(
        label,
        isArray ? `a list of ${count || 'any number of'} values in brackets` : `(${members})`,
      );
    }
    const labelAt = (/** @type {number} */ at) =>
      isArray ? `${label}[${at}]` : `${label}.${components[at].name || at}`;
    return Promise.all(
      item.map((part, at) => readItem(partOf(param, at), part, labelAt(at), contract)),
    );
  }
  if (Array.isArray(item)) throw refusal(label, `one ${type}, not a list`);
  if (type === 'string') return item;
  if (type === 'address') return readAddress(item, label);
  if (/^u?int/.test(type)) return readInteger(param, item.trim(), label, contract);
  const size = type === 'function' ? 24 : type.slice('bytes'.length);
  const expected =
    type === 'bool'
      ? 'true or false'
      : size
        ? `${size} bytes of hex`
        : 'hex such as 0x12ab, or 0x for no bytes';
  return parse(type, item.trim(), refusal(label, expected));
}

/**
 * Resolves to a value as `encode` takes it.
 *
 * @type {(param: Param, text: string, contract?: string) => Promise<any>}
 */
export async function readValue(param, text, contract) {
  const label = param.name || param.type;
  const isQuoted = param.type === 'string' && /^("(\\.|[^"\\])*"|'[^']*')$/.test(text);
  let item = text;
  try {
    if (isQuoted || /^tuple|\]$/.test(param.type)) item = readList(text);
  } catch (error) {
    throw new Error(`${label}: ${/** @type {Error} */ (error).message}`, { cause: error });
  }
  return readItem(param, item, label, contract);
}
