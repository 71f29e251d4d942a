// Copies the project `hardhat2` or `hardhat3` to a temporary directory, and adds the plugin to its config.

import { cpSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { praline, root, start } from '../../clients/lib/serve.mjs';

const projects = join(root, 'tests/projects');

/** By version: the packages, the command, the config, the user's change of it, and a second config that takes `SETTINGS`. */
const HARDHATS = {
  2: {
    modules: ['hardhat2/node_modules'],
    command: 'hardhat/internal/cli/bootstrap.js',
    config: 'hardhat.config.js',
    change: (text) => `require('praline-node/hardhat');\n${text}`,
    tuned: `const { network = {}, mocha, praline } = JSON.parse(process.env.SETTINGS);
      module.exports = { ...require('./hardhat.config.js'), networks: { hardhat: network }, mocha, praline };`,
  },
  3: {
    modules: ['node_modules', 'plugin/node_modules'],
    command: 'hardhat/dist/src/cli.js',
    config: 'hardhat.config.ts',
    change: (text) => `import praline from 'praline-node/hardhat';\n${text.replace('plugins: [', 'plugins: [praline, ')}`,
    tuned: `import base from './hardhat.config.js';
      const { network, mocha, praline } = JSON.parse(process.env.SETTINGS);
      export default { ...base, networks: { default: { type: 'edr-simulated', ...network } }, test: { mocha }, praline };`,
  },
};

function linkPackages(from, to) {
  mkdirSync(to, { recursive: true });
  for (const name of readdirSync(from).filter((it) => !it.startsWith('.') && !readdirSync(to).some((has) => has === it && it[0] !== '@'))) {
    if (name.startsWith('@')) linkPackages(join(from, name), join(to, name));
    else symlinkSync(join(from, name), join(to, name));
  }
}

/** @param {2 | 3} version */
export function projectOf(version) {
  const { modules, command, config, change, tuned } = HARDHATS[version];
  const [folder, source] = [mkdtempSync(join(tmpdir(), 'praline-plugin-')), join(projects, `hardhat${version}`)];
  const copy = (from, to) => cpSync(from, join(folder, to), { recursive: true });
  for (const name of ['package.json', 'test']) copy(join(source, name), name);
  for (const name of ['contracts', 'plugin/sources']) copy(join(projects, name), 'contracts');
  copy(join(projects, 'plugin/specs'), 'specs');
  copy(join(root, 'scripts/npm/praline'), 'node_modules/praline-node');
  for (const name of modules) linkPackages(join(projects, name), join(folder, 'node_modules'));
  writeFileSync(join(folder, config), change(readFileSync(join(source, config), 'utf8')));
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

  return { folder, config, begin, run, remove: () => rmSync(folder, { recursive: true, force: true }) };
}
