// Notes what the running test executes, and explains that below its error if it fails.

'use strict';

const { AsyncLocalStorage, AsyncResource, createHook } = require('node:async_hooks');
const { createRequire } = require('node:module');
const { callTrees, isTracing } = require('../call-trees.cjs');
const { explanations } = require('../explanations.cjs');
const { now } = require('../timers.cjs');

/** @typedef {import('./errors.cjs').Call} Call */
/** @typedef {{method: string, params: any[], time: number}} Request */

const REWINDS = /_(revert|reset|rollback|reorg|setHead|loadState)/;
/** The functions of Multicall3 that succeed even if one of their calls fails. */
const MULTICALLS = /^0x(82ad56cb|174dea71|bce38bd7|399542e9)/;
/** The characters of its input that `cluster_failedCalls` lists for a call. */
const LISTED_INPUT_MAX = 2 + 2 * 4096;
const READS = /^(eth_(?!send)|net_|web3_|debug_trace|evm_snapshot)/;

/** What one test or hook has executed. */
class TestRecord {
  /** @type {import('../call-trees.cjs').Execution[]} */
  executions = [];
  /**
   * The calls that have failed, or may have a failed item. Most failures are expected, so the node
   * is asked for them only when they are needed.
   * @type {{call: Call, method: string, input: string, time: number, after: unknown}[]}
   */
  suspects = [];

  /** Adds the suspects that the node has listed as failed to the executions, in their order. */
  async #findFailedCalls() {
    const lists = new Map();
    for (const { call, method, input, time, after } of this.suspects.splice(0).reverse()) {
      if (!lists.has(call)) lists.set(call, await call('cluster_failedCalls').catch(() => []));
      const matches = lists
        .get(call)
        .filter(
          (/** @type {any} */ it) =>
            it.method === method &&
            it.time >= time &&
            input.slice(0, LISTED_INPUT_MAX) === it.input,
        );
      // The list begins with the newest failure.
      const failure = matches.at(-1);
      if (!failure) continue;
      const place = this.executions.findIndex((it) => it === after) + 1;
      this.executions.splice(place, 0, {
        call,
        kind: 'call',
        title: method,
        params: [failure.id],
        hasFailed: true,
        text: failure.text,
      });
    }
  }

  /** Returns the text for the test's error. */
  async report() {
    await this.#findFailedCalls();
    if (isTracing()) return callTrees(this.executions);
    const texts = await explanations(this.executions);
    // Reporters take lines that begin with `at` for frames of JavaScript, and move or drop them.
    const lines = texts.join('\n').replaceAll(/^/gm, '| ');
    return texts.length > 0
      ? `\n\nFailures on the chain of this test, including any that it expected:\n${lines}`
      : '';
  }

  /** @type {(call: Call, request: Request, outcome: {hash?: unknown, hasFailed?: boolean}) => void} */
  note(call, { method, params, time }, { hash, hasFailed = false }) {
    const input = `${params[0]?.data ?? params[0]?.input ?? '0x'}`.toLowerCase();
    if (method.startsWith('eth_send') && typeof hash === 'string') {
      this.executions.push({
        call,
        kind: 'transaction',
        title: `transaction ${hash}`,
        params: [hash],
        hasFailed: hasFailed || undefined,
      });
    } else if (hasFailed || (MULTICALLS.test(input) && !isTracing())) {
      const after = this.executions.findLast((it) => it.kind === 'transaction' || it.hasFailed);
      this.suspects.push({ call, method, input, time, after });
    } else if (method === 'eth_call' && isTracing()) {
      const [request, block, stateOverrides, blockOverrides] = params;
      const overrides = { stateOverrides, blockOverrides };
      this.executions.push({
        call,
        kind: 'call',
        title: method,
        params: [request, block, overrides],
        hasFailed,
      });
    }
  }
}

/** @type {Map<unknown, TestRecord>} The running tests and hooks, by the runner's context object. */
const running = new Map();
/** The key in `running` of the test whose code runs. Only `node:test` runs several at once. */
const contextOfCode = new AsyncLocalStorage();
const watched = new WeakSet();

/** Returns the record of the test that is making a request. */
function currentTest() {
  // A server or a timer from an earlier hook may send the request on behalf of the test.
  if (running.size === 1) return running.values().next().value;
  return running.get(contextOfCode.getStore());
}

/** Fetches what explains the failures so far, while their chain still has them. */
async function saveFailures() {
  for (const test of running.values()) {
    const hasFailures = test.suspects.length > 0 || test.executions.some((it) => it.hasFailed);
    if (isTracing() || hasFailures) await test.report();
  }
}

/** @type {(call: Call, method: string, params: any[]) => Promise<Request>} */
async function beforeRequest(call, method, params) {
  if (REWINDS.test(method)) {
    await saveFailures();
  } else if (!READS.test(method)) {
    // A successful call is traced by running it again, which needs an unchanged chain.
    for (const test of running.values()) {
      test.executions = test.executions.filter(
        (it) => it.kind !== 'call' || it.hasFailed || it.call !== call,
      );
    }
  }
  return { method, params, time: now() };
}

/**
 * Ends a test. Reporters cut the message of an assertion, but print its whole stack.
 * @type {(context: unknown, error?: any) => Promise<void>}
 */
async function finish(context, error) {
  const test = running.get(context);
  running.delete(context);
  const text = error && (await test?.report());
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
    if (!running.has(mocha)) running.set(mocha, new TestRecord());
    return run.call(this, (/** @type {unknown} */ error) => {
      // `this.skip()` also ends a test with an exception.
      if (error && !this.pending) return void finish(mocha, error).finally(() => done(error));
      if (error || !this.title.startsWith('"before each" hook')) running.delete(mocha);
      done(error);
    });
  };
}

/**
 * Runs the function of a suite, hook or test of `node:test`, and explains its failure. A test
 * shares its context with its `beforeEach` and `afterEach` hooks.
 * @type {(context: unknown, action: () => unknown) => unknown}
 */
function runWatched(context, action) {
  const own = running.has(context) ? undefined : new TestRecord();
  if (own) running.set(context, own);
  const end = () => {
    if (own && running.get(context) === own) running.delete(context);
  };

  let result;
  try {
    result = contextOfCode.run(context, action);
  } finally {
    if (!(result instanceof Promise)) end();
  }
  if (!(result instanceof Promise)) return result;

  return result
    .catch((error) => finish(context, error).then(() => Promise.reject(error)))
    .finally(end);
}

/** Hardhat's runner makes its own root test, so the hooks have to wait until that exists. */
function watchNodeTest() {
  const runner = require('node:test');
  if (watched.has(runner)) return;
  watched.add(runner);

  const addHooks = () => {
    runner.beforeEach((context) => void running.set(context, new TestRecord()));
    // This hook also sees timeouts, and the errors of callbacks.
    runner.afterEach((/** @type {any} */ context) => {
      const { error } = context;
      return finish(context, error?.cause instanceof Error ? error.cause : error);
    });
  };
  // Earlier runners start a process for each file.
  const hasRoot = Boolean(process.env.NODE_TEST_CONTEXT);
  const firstTest = createHook({
    init(_, type, __, test) {
      if (type !== 'Test') return;
      firstTest.disable();
      watchFunctions(test);
      if (!hasRoot) queueMicrotask(addHooks);
    },
  }).enable();
  if (hasRoot) addHooks();
}

/** `node:test` calls each function of the user through the `AsyncResource` of its test. */
function watchFunctions(/** @type {object} */ test) {
  let prototype = Object.getPrototypeOf(test);
  while (Object.getPrototypeOf(prototype) instanceof AsyncResource) {
    prototype = Object.getPrototypeOf(prototype);
  }
  const { runInAsyncScope } = prototype;
  /** @type {(this: unknown, action: Function, context: unknown, ...args: unknown[]) => unknown} */
  prototype.runInAsyncScope = function (action, context, ...args) {
    const watchedAction = () => runWatched(context, () => action.apply(context, args));
    return runInAsyncScope.call(this, watchedAction);
  };
}

/** The workers of a parallel run load the config, but run no task. They inherit this variable. */
const TESTING = 'PRALINE_HARDHAT_TESTING';

module.exports = { TESTING, beforeRequest, currentTest, saveFailures, watchMocha, watchNodeTest };
