/**
 * Asks the node to decode calls and logs, and to name contracts (`cluster_decode`). The questions of one drawing travel together.
 */

import { redraw } from './draw.js';
import { call } from './rpc.js';

/** @typedef {{ name: string, type: string, internalType?: string, components?: Param[], choices?: string[] }} Param */
/** @typedef {Param & { value: any }} Argument */
/** @typedef {{ item: object, done: (answer: any) => void }} Question */

const ITEMS_MAX = 500;
/** The least time between two looks at what may have changed. */
const STALE_MS = 1000;

/** @type {Map<string, Question[]>} by block */
const waiting = new Map();

/**
 * Resolves to the node's answer, or to `undefined` if it gives none.
 *
 * @param {object} item
 * @param {string} [block] whose state says where proxies lead
 * @returns {Promise<any>}
 */
export function ask(item, block = 'latest') {
  if (!waiting.size) queueMicrotask(flush);
  const questions = waiting.get(block) ?? [];
  waiting.set(block, questions);
  return new Promise((done) => questions.push({ item, done }));
}

function flush() {
  for (const [block, questions] of waiting) {
    for (let at = 0; at < questions.length; at += ITEMS_MAX) send(questions.slice(at, at + ITEMS_MAX), block);
  }
  waiting.clear();
}

/**
 * @param {Question[]} questions
 * @param {string} block
 */
async function send(questions, block) {
  const items = questions.map(({ item }) => item);
  let answers = await call('cluster_decode', items, block).catch(() => undefined);
  // The state of an old block may be pruned, or lie before a fork.
  if (!answers && block !== 'latest') answers = await call('cluster_decode', items).catch(() => undefined);
  questions.forEach(({ done }, at) => done(revived(answers?.[at])));
  redraw();
}

/**
 * Turns the integers of an answer into bigints, as `abi.js` has them.
 *
 * @param {any} answer
 */
function revived(answer) {
  for (const list of [answer?.arguments, answer?.results, answer?.error?.arguments]) {
    for (const argument of list ?? []) argument.value = valueOf(argument, argument.value);
  }
  return answer;
}

/**
 * @param {Param} param
 * @param {any} value
 * @returns {any}
 */
export function valueOf(param, value) {
  if (!Array.isArray(value)) return /^u?int/.test(param.type) ? BigInt(value) : value;
  return value.map((item, at) => valueOf(partOf(param, at), item));
}

/**
 * Returns the parameter of an array's item, or of a struct's field.
 *
 * @param {Param} param
 * @param {number} at
 * @returns {Param}
 */
export const partOf = (param, at) =>
  param.type.endsWith(']') ? { ...param, name: '', type: param.type.replace(/\[\d*\]$/, '') } : (param.components?.[at] ?? { name: '', type: '' });

/** Counts the changes after which an answer may be another one: an upgrade, a revert, a compilation. */
export const answers = { version: 0 };

/** @type {ReturnType<typeof setTimeout> | undefined} */
let timer;
let expiredAt = -Infinity;

/** Lets answers be asked for again when they are next drawn, `pauseMs` after the last time. */
export function expireAnswers(pauseMs = STALE_MS) {
  clearTimeout(timer);
  const expire = () => {
    expiredAt = performance.now();
    answers.version++;
    redraw();
  };
  timer = setTimeout(expire, expiredAt + pauseMs - performance.now());
}
