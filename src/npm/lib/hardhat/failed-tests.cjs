// Notes what the running test executes, and explains that below its error if it fails.

'use strict';

const { createHook } = require('node:async_hooks');
const { createRequire } = require('node:module');
const { callTrees, isTracing } = require('../call-trees.cjs');
const { explanations } = require('../explanations.cjs');

/** @typedef {import('./errors.cjs').Call} Call */

const REWINDS = /_(revert|reset|rollback|reorg|setHead|loadState)/;
/** The functions of Multicall3 that succeed even if one of their calls fails. */
const MULTICALLS = /^0x(82ad56cb|174dea71|bce38bd7|399542e9)/;
/** The characters of its input that `cluster_failedCalls` lists for a call. */
const LISTED_INPUT_MAX = 2 + 2 * 4096;
const READS = /^(eth_(?!send)|net_|web3_|debug_trace|evm_snapshot)/;

/** @type {import('../call-trees.cjs').Execution[] | undefined} Missing unless a test runs. */
let executions;
/**
 * The calls of the running test that have failed, or may have a failed item. Most failures are
 * expected, so the node is asked for them only when they are needed.
 * @type {{call: Call, method: string, input: string, time: number, after: unknown}[]}
 */
let suspects = [];
let requestTime = 0;
const watched = new WeakSet();

function begin() {
  executions = [];
  suspects = [];
}

/** Adds the suspects that the node has listed as failed to the executions, in their order. */
async function findFailedCalls() {
  const lists = new Map();
  for (const { call, method, input, time, after } of suspects.splice(0).reverse()) {
    if (!lists.has(call)) lists.set(call, await call('cluster_failedCalls').catch(() => []));
    const matches = lists
      .get(call)
      .filter(
        (/** @type {any} */ it) =>
          it.method === method && it.time >= time && input.slice(0, LISTED_INPUT_MAX) === it.input,
      );
    // The list begins with the newest failure.
    const failure = matches.at(-1);
    if (!failure || !executions) continue;
    const place = executions.findIndex((it) => it === after) + 1;
    executions.splice(place, 0, {
      call,
      kind: 'call',
      title: method,
      params: [failure.id],
      hasFailed: true,
      text: failure.text,
    });
  }
}

/** Returns the text for the running test's error. */
async function report() {
  await findFailedCalls();
  if (isTracing()) return callTrees(executions ?? []);
  const texts = await explanations(executions ?? []);
  // Reporters take lines that begin with `at` for frames of JavaScript, and move or drop them.
  const lines = texts.join('\n').replaceAll(/^/gm, '| ');
  return texts.length > 0 ? `\n\nFailures on the chain of this test, including any that it expected:\n${lines}` : '';
}

/** Fetches what explains the failures so far, while their chain still has them. */
async function saveFailures() {
  if (!executions) return;
  if (isTracing() || suspects.length > 0 || executions.some((it) => it.hasFailed)) await report();
}

async function beforeRequest(/** @type {string} */ method) {
  requestTime = Date.now();
  if (REWINDS.test(method)) await saveFailures();
  // A successful call is traced by running it again, which needs an unchanged chain.
  else if (!READS.test(method))
    executions &&= executions.filter((it) => it.kind !== 'call' || it.hasFailed);
}

/** @type {(call: Call, method: string, params: any[], outcome: {hash?: unknown, hasFailed?: boolean}) => Promise<void>} */
async function afterRequest(call, method, params, { hash, hasFailed = false }) {
  if (!executions) return;
  const input = `${params[0]?.data ?? params[0]?.input ?? '0x'}`.toLowerCase();
  if (method.startsWith('eth_send') && typeof hash === 'string') {
    executions.push({
      call,
      kind: 'transaction',
      title: `transaction ${hash}`,
      params: [hash],
      hasFailed: hasFailed || undefined,
    });
  } else if (hasFailed || (MULTICALLS.test(input) && !isTracing())) {
    const after = executions.findLast((it) => it.kind === 'transaction' || it.hasFailed);
    suspects.push({ call, method, input, time: requestTime, after });
  } else if (method === 'eth_call' && isTracing()) {
    const [request, block, stateOverrides, blockOverrides] = params;
    const overrides = { stateOverrides, blockOverrides };
    executions.push({
      call,
      kind: 'call',
      title: method,
      params: [request, block, overrides],
      hasFailed,
    });
  }
}

/** Ends a test. Reporters cut the message of an assertion, but print its whole stack. */
async function finish(/** @type {any} */ error) {
  const text = error ? await report() : '';
  executions = undefined;
  if (!text) return;
  const stack =
    typeof error.stack === 'string' && error.stack.replace(/(\n +at .*\bnode:.*)+$/, '');
  if (!stack || !Reflect.set(error, 'stack', stack + text)) console.log(text);
}

/** Root hooks would miss a failed `before`, and would replace the user's own in a worker. */
function watchMocha(/** @type {string} */ importer) {
  const mocha = createRequire(importer)('mocha');
  const { prototype } = (mocha.default ?? mocha).Runnable;
  if (watched.has(prototype)) return;
  watched.add(prototype);
  const { run } = prototype;
  prototype.run = function (/** @type {(error?: unknown) => void} */ done) {
    if (!executions) begin();
    return run.call(this, (/** @type {unknown} */ error) => {
      if (error) return void finish(error).finally(() => done(error));
      if (!this.title.startsWith('"before each" hook')) executions = undefined;
      done();
    });
  };
}

/** Hardhat's runner makes its own root test, so the hooks have to wait until that exists. */
function watchNodeTest() {
  const runner = require('node:test');
  if (watched.has(runner)) return;
  watched.add(runner);
  const addHooks = () => {
    runner.beforeEach(begin);
    runner.afterEach((/** @type {any} */ { error }) =>
      finish(error?.cause instanceof Error ? error.cause : error),
    );
  };
  // Earlier runners start a process for each file.
  if (process.env.NODE_TEST_CONTEXT) return addHooks();
  const roots = createHook({
    init(_, type) {
      if (type !== 'Test') return;
      roots.disable();
      queueMicrotask(addHooks);
    },
  }).enable();
}

/** The workers of a parallel run load the config, but run no task. They inherit this variable. */
const TESTING = 'PRALINE_HARDHAT_TESTING';

module.exports = { TESTING, afterRequest, beforeRequest, saveFailures, watchMocha, watchNodeTest };
