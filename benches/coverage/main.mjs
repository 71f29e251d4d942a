// Times the tests of Safe's core with and without coverage, on Praline and on Hardhat's own network, and prints a Markdown table.
//
//   PRALINE=PROGRAM node benches/coverage/main.mjs DIRECTORY [ROUNDS]
//
// The project comes from npm, and is installed in DIRECTORY. Each run is a whole command, as a user waits for it.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

const PACKAGES = [
  '@safe-global/safe-smart-account@1.5.0',
  '@safe-global/mock-contract@4.1.0',
  '@openzeppelin/contracts@3.4.2',
  '@nomicfoundation/hardhat-chai-matchers@2.1.2',
  '@nomicfoundation/hardhat-ethers@3.1.3',
  'chai@4.5.0',
  'ethers@6.17.0',
  'hardhat@2.28.6',
  'hardhat-deploy@1.0.4',
  'solc@0.7.6',
  'solidity-coverage@0.8.17',
  'ts-node@10.9.2',
  'typescript@5.8.3',
];
const CONFIG = `
import { subtask } from 'hardhat/config';
import '@nomicfoundation/hardhat-ethers';
import '@nomicfoundation/hardhat-chai-matchers';
import 'hardhat-deploy';
import 'solidity-coverage';

const compiler = { compilerPath: require.resolve('solc/soljson.js'), isSolcJs: true, version: '0.7.6', longVersion: '0.7.6+commit.7338295f' };
subtask('compile:solidity:solc:get-build', async () => compiler);

export default {
  solidity: { version: '0.7.6', settings: { optimizer: { enabled: true } } },
  paths: { deploy: 'src/deploy', tests: 'test/core' },
  namedAccounts: { deployer: 0 },
  networks: {
    hardhat: { allowUnlimitedContractSize: true },
    localhost: { url: process.env.PRALINE_URL ?? 'http://127.0.0.1:8545', saveDeployments: false },
  },
  mocha: { timeout: 600000, reporter: 'dot' },
};
`;

const project = resolve(process.argv[2]);
const rounds = Number(process.argv[3] ?? 3);
const praline = resolve(process.env.PRALINE ?? 'target/dist/praline');

/** @type {(command: string, args: string[], env?: object) => Promise<{stdout: string}>} */
const run = (command, args, env = {}) => {
  const variables = { ...process.env, TS_NODE_TRANSPILE_ONLY: 'true', HARDHAT_DISABLE_TELEMETRY_PROMPT: 'true', ...env };
  return promisify(execFile)(command, args, { cwd: project, env: variables, maxBuffer: 1 << 28 });
};

async function install() {
  mkdirSync(project, { recursive: true });
  writeFileSync(join(project, 'package.json'), '{}');
  await run('npm', ['install', '--ignore-scripts', '--no-audit', '--no-fund', '--legacy-peer-deps', ...PACKAGES]);
  const safe = join(project, 'node_modules/@safe-global/safe-smart-account');
  for (const name of ['contracts', 'src', 'test']) cpSync(join(safe, name), join(project, name), { recursive: true });
  const compilerOptions = { module: 'commonjs', target: 'es2020', esModuleInterop: true, resolveJsonModule: true };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  writeFileSync(join(project, 'hardhat.config.ts'), CONFIG);
}

/**
 * Runs a task of Hardhat, and returns mocha's counts. Some tests expect Hardhat's own network, and fail on any node.
 * @param {string[]} args
 */
async function hardhat(args, env = {}) {
  const { stdout } = await run('node_modules/.bin/hardhat', args, env).catch((error) => error);
  const counts = stdout.match(/\d+ (passing|failing)/g);
  if (!counts) throw new Error(`no tests have run:\n${stdout}`);
  return counts.join(', ');
}

/** @param {string[]} flags */
async function onPraline(flags) {
  const node = spawn(praline, ['--like', 'hardhat', '--port', '0', ...flags], { cwd: project, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(node, 'exit');
  try {
    const address = await new Promise((found, failed) => {
      node.stdout.on('data', (text) => /Listening on (\S+)/.exec(text)?.slice(1).forEach(found));
      ended.then(() => failed(new Error('the node has ended')), failed);
    });
    return await hardhat(['test', '--network', 'localhost'], { PRALINE_URL: `http://${address}` });
  } finally {
    node.kill();
    await ended;
  }
}

/** @param {string} file */
function linesIn(file) {
  const hits = [...readFileSync(join(project, file), 'utf8').matchAll(/^DA:\d+,(\d+)/gm)];
  return `${hits.filter(([, count]) => count !== '0').length} of ${hits.length}`;
}

/** @type {{name: string, suite: () => Promise<string>, lcov?: string}[]} */
const variants = [
  { name: 'Praline', suite: () => onPraline([]) },
  { name: 'Praline with `--coverage`', suite: () => onPraline(['--coverage']), lcov: 'lcov.info' },
  { name: "Hardhat's own network", suite: () => hardhat(['test']) },
  { name: '`solidity-coverage`', suite: () => hardhat(['coverage']), lcov: 'coverage/lcov.info' },
];

if (!existsSync(join(project, 'hardhat.config.ts'))) await install();
const results = variants.map(() => ({ seconds: /** @type {number[]} */ ([]), counts: '' }));
for (let round = 0; round < rounds; round += 1) {
  // `solidity-coverage` leaves its rewritten contracts as the artifacts.
  await run('node_modules/.bin/hardhat', ['compile']);
  for (const [index, { suite }] of variants.entries()) {
    const began = performance.now();
    results[index].counts = await suite();
    results[index].seconds.push((performance.now() - began) / 1000);
  }
}
const medians = results.map(({ seconds }) => seconds.toSorted((one, other) => one - other)[Math.floor(rounds / 2)]);
console.log('| suite on | tests | seconds | factor | lines covered |\n| --- | --- | --: | --: | --: |');
for (const [index, { name, lcov }] of variants.entries()) {
  const measured = lcov ? [`${(medians[index] / medians[index - 1]).toFixed(2)} ×`, linesIn(lcov)] : ['', ''];
  console.log(`| ${[name, results[index].counts, medians[index].toFixed(1), ...measured].join(' | ')} |`);
}
