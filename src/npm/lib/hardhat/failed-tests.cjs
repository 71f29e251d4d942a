// Notes what the running test executes, and appends the call trees to its error if it fails.

'use strict';

const { createHook } = require('node:async_hooks');
const { createRequire } = require('node:module');
const { callTrees } = require('../call-trees.cjs');

/** @typedef {import('./errors.cjs').Call} Call */

const REWINDS = /_(revert|reset|rollback|reorg|setHead|loadState)/;
const READS = /^(eth_(?!send)|net_|web3_|debug_trace|evm_snapshot)/;

/** @type {import('../call-trees.cjs').Execution[] | undefined} Missing unless a test is traced. */
let executions;
/** A request can fail without executing, and the node's newest failure is then an old one. */
const noted = new Set();
const watched = new WeakSet();

/** Fetches the trees while their chain still has them. */
const saveTrees = () => callTrees(executions ?? []);

async function beforeRequest(/** @type {string} */ method) {
  if (REWINDS.test(method)) await saveTrees();
  // A successful call is traced by running it again, which needs an unchanged chain.
  else if (!READS.test(method))
    executions &&= executions.filter((it) => it.kind !== 'call' || it.hasFailed);
}

/** @type {(call: Call, method: string, params: any[], outcome: {hash?: unknown, hasFailed?: boolean}) => Promise<void>} */
async function afterRequest(call, method, params, { hash, hasFailed = false }) {
  if (!executions) return;
  if (method.startsWith('eth_send') && typeof hash === 'string') {
    executions.push({ call, kind: 'transaction', title: `transaction ${hash}`, params: [hash] });
  } else if (hasFailed) {
    const [newest] = await call('cluster_failedCalls').catch(() => []);
    if (newest?.method !== method || noted.has(newest.id ?? newest.time)) return;
    noted.add(newest.id ?? newest.time);
    executions?.push({ call, kind: 'call', title: method, params: [newest.id], hasFailed });
  } else if (method === 'eth_call') {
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
  const ended = executions ?? [];
  executions = undefined;
  const trees = error ? await callTrees(ended) : '';
  if (!trees) return;
  const stack =
    typeof error.stack === 'string' && error.stack.replace(/(\n +at .*\bnode:.*)+$/, '');
  if (!stack || !Reflect.set(error, 'stack', stack + trees)) console.log(trees);
}

/** Root hooks would miss a failed `before`, and would replace the user's own in a worker. */
function watchMocha(/** @type {string} */ importer) {
  const mocha = createRequire(importer)('mocha');
  const { prototype } = (mocha.default ?? mocha).Runnable;
  if (watched.has(prototype)) return;
  watched.add(prototype);
  const { run } = prototype;
  prototype.run = function (/** @type {(error?: unknown) => void} */ done) {
    executions ??= [];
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
    runner.beforeEach(() => void (executions = []));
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

module.exports = { afterRequest, beforeRequest, saveTrees, watchMocha, watchNodeTest };
