// Copies the project `hardhat2` or `hardhat3` to a temporary directory, and adds the plugin to its config.

import assert from 'node:assert/strict';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { praline, root, start } from '../../clients/lib/serve.mjs';

const projects = join(root, 'tests/projects');

/**
 * By version: the packages, the command, the config, the user's change of it, a second config that takes `SETTINGS`, and the
 * config for an older release, which the recent plugins and hardforks do not fit.
 */
const HARDHATS = {
  2: {
    modules: ['hardhat2/node_modules', 'plugin/node_modules'],
    command: 'hardhat/internal/cli/cli.js',
    config: 'hardhat.config.js',
    change: (text) => `require('praline-node/hardhat');\n${text}`,
    tuned: `const { network = {}, mocha, praline, paths } = JSON.parse(process.env.SETTINGS);
      module.exports = { ...require('./hardhat.config.js'), networks: { hardhat: network }, mocha, praline, paths };`,
    older: (text) =>
      text.replace(/^require\('@nomic.*\n/gm, '').replace(/solidity: ('.*')/, "solidity: { version: $1, settings: { evmVersion: 'london' } }"),
  },
  3: {
    modules: ['node_modules', 'plugin/node_modules'],
    command: 'hardhat/dist/src/cli.js',
    config: 'hardhat.config.ts',
    change: (text) => `import praline from 'praline-node/hardhat';\n${text.replace('plugins: [', 'plugins: [praline, ')}`,
    tuned: `import base from './hardhat.config.js';
      const { network, mocha, praline, paths } = JSON.parse(process.env.SETTINGS);
      export default { ...base, networks: { default: { type: 'edr-simulated', ...network } }, test: { mocha }, praline, paths };`,
    older: () => `import mocha from '@nomicfoundation/hardhat-mocha';
      export default { plugins: [mocha], solidity: '0.8.37', test: { mocha: { timeout: 60_000 } } };`,
  },
};

function linkPackages(from, to) {
  mkdirSync(to, { recursive: true });
  for (const name of readdirSync(from).filter((it) => !it.startsWith('.') && !readdirSync(to).some((has) => has === it && it[0] !== '@'))) {
    if (name.startsWith('@')) linkPackages(join(from, name), join(to, name));
    else symlinkSync(join(from, name), join(to, name));
  }
}

/**
 * @param {2 | 3} version
 * @param {string} [release] an older Hardhat from `versions`
 */
export function projectOf(version, release) {
  const { modules, command, config, change, tuned, older } = HARDHATS[version];
  const [folder, source] = [mkdtempSync(join(tmpdir(), 'praline-plugin-')), join(projects, `hardhat${version}`)];
  const copy = (from, to) => cpSync(from, join(folder, to), { recursive: true });
  for (const name of ['package.json', 'test']) copy(join(source, name), name);
  for (const name of ['contracts', 'plugin/sources']) copy(join(projects, name), 'contracts');
  copy(join(projects, 'plugin/specs'), 'specs');
  copy(join(root, 'src/npm'), 'node_modules/praline-node');
  if (version === 2) copy(join(projects, 'plugin/neighbours.cjs'), 'neighbours.config.js');
  else copy(join(projects, 'plugin/node-test.mjs'), 'node-test.config.js');
  if (release) {
    const link = (name, as = name) => symlinkSync(join(projects, 'plugin/versions/node_modules', name), join(folder, 'node_modules', as));
    link(version === 2 ? `hardhat-${release}` : 'hardhat', 'hardhat');
    mkdirSync(join(folder, 'node_modules/@nomicfoundation'));
    link('@nomicfoundation/hardhat-mocha');
  }
  for (const name of modules) linkPackages(join(projects, name), join(folder, 'node_modules'));
  const text = readFileSync(join(source, config), 'utf8');
  writeFileSync(join(folder, config), change(release ? older(text) : text));
  const tunedConfig = config.replace('hardhat', 'tuned');
  writeFileSync(join(folder, tunedConfig), tuned);

  /** Starts Hardhat. `isOwn` takes its own network; `settings` are for the second config. */
  function begin(args, { isOwn, settings, env } = {}) {
    const { NODE_TEST_CONTEXT: _, ...inherited } = process.env;
    const variables = { PRALINE_BINARY: praline, PRALINE_HARDHAT: isOwn ? 'off' : '', SETTINGS: JSON.stringify(settings) };
    return start(process.execPath, [join(folder, 'node_modules', command), ...(settings ? ['--config', tunedConfig] : []), ...args], {
      cwd: folder,
      env: { ...inherited, ...variables, NO_COLOR: '1', HARDHAT_DISABLE_TELEMETRY_PROMPT: 'true', ...env },
    });
  }

  async function run(...how) {
    const program = begin(...how);
    const code = await new Promise((resolve) => program.child.once('close', resolve));
    return { code, output: program.output };
  }

  async function passes(...how) {
    const { code, output } = await run(...how);
    assert.equal(code, 0, output);
    return output;
  }

  return { folder, config, begin, run, passes, remove: () => rmSync(folder, { recursive: true, force: true }) };
}
