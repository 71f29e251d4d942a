/** Writes the requests of an action as a command that does the same. */

import { signature } from './abi.js';
import { partOf } from './decoder.js';
import { checksum, ether } from './format.js';
import { sh } from './shell.js';

/** @typedef {import('./decoder.js').Param} Param */
/**
 * @typedef {object} Step a request to the node
 * @property {string} method
 * @property {any[]} params
 * @property {{ item: any, values: unknown[] }} [source] the call that a transaction's data encodes
 * @property {string} [refusal] the meaning of the result `false`
 * @property {() => string} [progress] of work that may take long, and may stop part-way
 */

const FLAG_FIELDS = ['from', 'to', 'data', 'value', 'gas'];

/** @type {(param: Param, value: any) => string} */
function argumentOf(param, value) {
  if (Array.isArray(value)) {
    const items = value.map((item, at) => argumentOf(partOf(param, at), item)).join();
    return param.type === 'tuple' ? `(${items})` : `[${items}]`;
  }
  if (param.type === 'string') return `"${value}"`;
  return param.type === 'address' ? checksum(value) : String(value);
}

/**
 * Returns a call as its signature and arguments. cast's strings have no escapes, so some calls can
 * only be written as their data.
 *
 * @param {Step} step
 */
function callWords({ method, params: [{ data }], source }) {
  if (!source) return data && data !== '0x' ? [data] : [];
  const { item, values } = source;
  const needsEscapes = values.flat(Infinity).some((value) => /["\\\p{C}]/u.test(String(value)));
  if (needsEscapes || !/^[a-z_$][\w$]*$/i.test(item.name)) return [data];
  const outputs = method === 'eth_call' ? signature({ name: '', inputs: item.outputs }) : '';
  const words = values.map((value, at) => argumentOf(item.inputs[at], value));
  return [signature(item) + outputs, ...words];
}

/** @param {{ value?: string, gas?: string }} tx */
const amountFlags = ({ value = '0x0', gas }) => [
  ...(BigInt(value) ? ['--value', `${ether(value, 18).replaceAll(',', '')}ether`] : []),
  ...(gas ? ['--gas-limit', BigInt(gas)] : []),
];

/**
 * cast reads a parameter as JSON if it can, and else as a string.
 *
 * @param {unknown} param
 */
const rpcWord = (param) =>
  typeof param === 'string' && /^(0x|(?!true$|false$|null$)[a-z])[\w-]*$/i.test(param)
    ? param
    : JSON.stringify(param);

/** @type {(step: Step, url: string) => string} */
function lineOf(step, url) {
  const { method, params } = step;
  const [tx] = params;
  if (method === 'eth_getStorageAt') {
    return sh`cast storage ${checksum(params[0])} ${params[1]} --block ${params[2]} -r ${url}`;
  }
  if (method === 'eth_call') {
    const sender = tx.from ? ['--from', checksum(tx.from)] : [];
    return sh`cast call ${checksum(tx.to)} ${callWords(step)} ${sender} -r ${url}`;
  }
  const isFlag = (/** @type {string} */ name) => FLAG_FIELDS.includes(name) || !tx[name];
  if (method === 'eth_sendTransaction' && Object.keys(tx).every(isFlag)) {
    const flags = [...amountFlags(tx), '--unlocked', '--from', checksum(tx.from)];
    if (!tx.to) return sh`cast send ${flags} -r ${url} --create ${tx.data}`;
    return sh`cast send ${checksum(tx.to)} ${callWords(step)} ${flags} -r ${url}`;
  }
  return sh`cast rpc ${method} ${params.map(rpcWord)} -r ${url}`;
}

/** @type {(steps: Step[], url: string) => string} */
export const commandOf = (steps, url) => steps.map((step) => lineOf(step, url)).join(' &&\n');
