/** Shows the fields of calls: one for each parameter, and those for the sender and the ether. */

import { chain } from './chain.js';
import { html } from './draw.js';
import { checksum } from './format.js';
import { readAddress, readValue } from './input.js';
import { accounts } from './names.js';
import { gap } from './parts.js';

/** @typedef {import('./decoder.js').Param} Param */
/** @typedef {import('./action.js').Fields} Fields */

const SUGGESTIONS_MAX = 100;

/**
 * Gives each enum among the parameters the names of its members.
 *
 * @type {(params: Param[], enums?: Record<string, string[]>) => Param[]}
 */
export const withChoices = (params, enums = {}) =>
  params.map((param) => {
    const members = enums[/^enum ([\w$.]+)/.exec(param.internalType ?? '')?.[1] ?? ''];
    const choices = Array.isArray(members) && members.length ? members : undefined;
    return {
      ...param,
      choices,
      components: param.components && withChoices(param.components, enums),
    };
  });

/** @param {Param} param */
const typeName = ({ type, internalType = '' }) =>
  /^(?:struct|enum) (?:[\w$]+\.)?(.*)/.exec(internalType)?.[1] ?? type;

/**
 * Describes how a value is written: `(address to, Buy | Sell side)`.
 *
 * @type {(param: Param) => string}
 */
function shapeOf(param) {
  const [, item] = /^(.*)\[\d*\]$/.exec(param.type) ?? [];
  if (item) return `[${shapeOf({ ...param, type: item })}, …]`;
  const members = param.components?.map((member) =>
    `${shapeOf(member)} ${member.name ?? ''}`.trim(),
  );
  return members ? `(${members.join(', ')})` : (param.choices?.join(' | ') ?? param.type);
}

/** @type {(name: string, label: string, options?: { value?: string, type?: string, hint?: string }) => unknown} */
export const field = (name, label, { value = '', type = '', hint = '' } = {}) =>
  html`<label class="field"><span>${label} <i>${type}</i></span><input class="gap" name=${name} value=${value} aria-label=${label} autocomplete="off" spellcheck="false" />${hint && html`<small>${hint}</small>`}</label>`;

/** @type {(params: Param[], texts?: string[]) => unknown} */
export const parameterFields = (params, texts = []) =>
  params.map((param, at) => {
    const hint = shapeOf(param) === param.type ? '' : shapeOf(param);
    return field(`arg${at}`, param.name || `#${at}`, {
      value: texts[at],
      type: typeName(param),
      hint,
    });
  });

/** @type {(params: Param[], fields: Fields, contract?: string) => Promise<unknown[]>} */
export const readParameters = (params, fields, contract) =>
  Promise.all(params.map((param, at) => readValue(param, fields[`arg${at}`], contract)));

export const etherField = () => html`with ${gap('value', '0', 'ether', 12)} ETH `;

/** An empty field means its placeholder, because a browser only suggests what matches the text. */
export const senderField = (placeholder = 'Account 0') =>
  html`<input class="gap sender" name="from" list="senders" aria-label="Sender" placeholder=${placeholder} autocomplete="off" spellcheck="false" />`;

/** @param {Fields} fields */
export const readSender = ({ from }) => readAddress(from.trim() || 'Account 0', 'Sender');

/** Lists the accounts for which the nodes sign. */
export function senderSuggestions() {
  /** @type {string[]} */
  const impersonated = /** @type {any} */ (chain.settings)?.impersonated ?? [];
  const names = accounts.slice(0, SUGGESTIONS_MAX).map((_, at) => `Account ${at}`);
  const all = [...names, ...impersonated.slice(0, SUGGESTIONS_MAX).map(checksum)];
  return html`<datalist id="senders">${all.map((name) => html`<option value=${name}></option>`)}</datalist>`;
}
