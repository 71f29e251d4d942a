// Measures a run of tests, and prints its coverage and gas with the program's own commands.

'use strict';

const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { binary } = require('../binary.cjs');
const { bridge } = require('../bridge.cjs');
const { withNodes } = require('./nodes.cjs');
const { warn } = require('./settings.cjs');

/** @typedef {import('./nodes.cjs').Node} Node */
/** @typedef {{hits: number, undecided?: boolean}} Item */

/** The flags of the task `test`, with their help. */
const FLAGS = {
  pralineCov: 'Print the coverage of the contracts as they are compiled, and write lcov.info',
  pralineGas: 'Print the gas of each function, and write gas-report.json',
  pralineTrace: 'Print the call trees of each test that fails',
};

/**
 * Runs a command of the program against a secret URL, and returns whether it has succeeded.
 * @type {(url: string, ...args: string[]) => Promise<boolean>}
 */
async function command(url, ...args) {
  console.log();
  const env = { ...process.env, PRALINE_URL: url };
  const [code] = await once(spawn(binary(), args, { env, stdio: ['ignore', 'inherit', 'inherit'] }), 'close');
  return code === 0;
}

/**
 * Adds the lists of several nodes. An item that one of them could not decide stays undecided,
 * unless another has seen it run. A node with `--skip-undecided` lacks such an item, and then so
 * does the sum.
 */
function sumOfItems(/** @type {Item[][]} */ lists) {
  const placeOf = (/** @type {Item} */ item) => JSON.stringify({ ...item, hits: undefined, undecided: undefined });
  return [...Map.groupBy(lists.flat(), placeOf).values()].flatMap((items) => {
    const hits = items.reduce((sum, item) => sum + item.hits, 0);
    const undecided = hits === 0 && items.some((item) => item.undecided);
    return hits > 0 || items.length === lists.length ? [{ ...items[0], hits, undecided }] : [];
  });
}

const decided = (/** @type {Item[]} */ items) => items.filter((item) => !item.undecided).length;

/** Adds results of `cluster_coverage`. */
function sumOfCoverage(/** @type {any[]} */ reports) {
  const all = (/** @type {string} */ key) => reports.flatMap((report) => report[key]);
  const files = [...new Set(all('files').map(({ path }) => path))].map((path) => {
    const parts = all('files').filter((file) => file.path === path);
    const [lines, functions, branches, statements] = ['lines', 'functions', 'branches', 'statements'].map((kind) =>
      sumOfItems(parts.map((part) => part[kind])),
    );
    const [first] = parts;
    const undecidedStatements = first.undecidedStatements + decided(first.statements) - decided(statements);
    const undecidedBranches = first.undecidedBranches + decided(first.branches) - decided(branches);
    return { ...first, lines, functions, branches, statements, undecidedStatements, undecidedBranches };
  });
  const gaps = [...new Map(all('gaps').map((gap) => [gap.message, gap])).values()];
  return { files, gaps, builds: [...new Set(all('builds'))], warnings: [...new Set(all('warnings'))] };
}

/** @type {(nodes: Node[], root: string, min?: number) => Promise<boolean>} */
async function printCoverage(nodes, root, min) {
  const sum = sumOfCoverage(await Promise.all(nodes.map(({ provider }) => provider.send('cluster_coverage', []))));
  const { url, stop } = await bridge({ request: async () => sum });
  const floor = min === undefined ? [] : ['--min', `${min}`];
  return command(url, 'coverage', '--lcov', join(root, 'lcov.info'), ...floor).finally(stop);
}

/** Other settings may mean other gas, so each node has a table. The file has that of the node with the most calls. */
async function printGas(/** @type {Node[]} */ nodes, /** @type {string} */ root) {
  const measure = async (/** @type {Node} */ node) => {
    const rows = /** @type {{calls: number}[]} */ (await node.provider.send('debug_gasReport', []));
    return { ...node, rows, calls: rows.reduce((sum, row) => sum + row.calls, 0) };
  };
  const [most, ...others] = (await Promise.all(nodes.map(measure))).sort((a, b) => b.calls - a.calls);
  writeFileSync(join(root, 'gas-report.json'), `${JSON.stringify(most.rows, null, 2)}\n`);
  let isOk = await command(`http://${most.address}`, 'gas');
  for (const { name, address } of others.filter(({ calls }) => calls > 0)) {
    console.log(`\nWith other settings, on the network ${name}:`);
    isOk = (await command(`http://${address}`, 'gas')) && isOk;
  }
  return isOk;
}

/**
 * Runs tests with the reports that the task's flags ask for. A report that fails sets the exit code.
 * @template T
 * @param {{pralineCov?: boolean, pralineGas?: boolean}} flags
 * @param {{paths: {root: string}, minCoverage?: number}} project
 * @param {() => Promise<T>} tests
 */
async function withReports({ pralineCov, pralineGas }, { paths: { root }, minCoverage }, tests) {
  if (!pralineCov && !pralineGas) return tests();
  const [result, nodes] = await withNodes([...(pralineCov ? ['--coverage='] : []), ...(pralineGas ? ['--gas-report='] : [])], tests);
  let isOk = nodes.length > 0;
  if (!isOk) warn('there is no report, because no test has started a chain on Praline');
  else {
    if (pralineGas) isOk = await printGas(nodes, root);
    if (pralineCov) isOk = (await printCoverage(nodes, root, minCoverage)) && isOk;
  }
  if (!isOk) process.exitCode ||= 1;
  return result;
}

module.exports = { FLAGS, withReports };
