// Builds the packages, serves them as a registry on this machine, and installs them in projects.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { praline, root } from '../../clients/lib/serve.mjs';

export const modules = join(root, 'tests/npm/ganache/node_modules');
export const scratch = mkdtempSync(join(tmpdir(), 'praline stand-in-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));

const inherited = Object.entries(process.env).filter(
  ([name]) => !/^(npm_|pnpm_|yarn_|praline|xdg_|node_test)|_proxy$/i.test(name),
);

/** Runs a command without the user's settings and caches, and returns its output. */
export async function run([command, ...args], cwd, variables) {
  const env = {
    ...Object.fromEntries(inherited),
    HOME: scratch,
    npm_config_update_notifier: 'false',
    ...variables,
  };
  return (await promisify(execFile)(command, args, { cwd, env })).stdout.trim();
}

export function folderWith(files) {
  const folder = mkdtempSync(join(scratch, 'project-'));
  for (const [name, content] of Object.entries(files)) {
    writeFileSync(
      join(folder, name),
      typeof content === 'string' ? content : JSON.stringify(content),
    );
  }
  return folder;
}

/** The packages hold a script that starts the program, because packing the program is slow. */
export const built = join(scratch, 'built');
mkdirSync(built);
writeFileSync(join(built, 'praline'), `#!/bin/sh\nexec '${praline}' "$@"\n`, { mode: 0o755 });

const pack = async (folder) =>
  join(scratch, await run(['npm', 'pack', '--silent', '--ignore-scripts', folder], scratch));

/** Packs `uses-NAME`, which depends on a real ganache and exports it. */
const dependentOf = (name, version) =>
  pack(
    folderWith({
      'package.json': { name: `uses-${name}`, version: '1.0.0', dependencies: { [name]: version } },
      'index.js': `module.exports = require('${name}');`,
    }),
  );

/** Packs what a project has installed before it switches. */
const originalOf = (name, version) =>
  pack(
    folderWith({
      'package.json': { name, version, bin: name === 'ganache-cli' ? 'index.js' : undefined },
      'index.js': `#!/usr/bin/env node\nthrow new Error('this is still the real ${name}');`,
    }),
  );
export const ORIGINALS = { ganache: '7.4.3', 'ganache-core': '2.13.2', 'ganache-cli': '6.12.2' };

const served = new Map();
const server = http.createServer(({ url }, response) =>
  response.writeHead(served.has(url) ? 200 : 404).end(served.get(url)),
);
await once(server.listen(0, '127.0.0.1').unref(), 'listening');
export const origin = `http://127.0.0.1:${server.address().port}`;

async function publish(file, registry) {
  const manifest = JSON.parse(await run(['tar', '-xOf', file, 'package/package.json']));
  const { name, version } = manifest;
  const [bytes, path] = [readFileSync(file), `/${registry}/${name}/-/${name}-${version}.tgz`];
  const dist = { tarball: origin + path, shasum: createHash('sha1').update(bytes).digest('hex') };
  const versions = { [version]: { ...manifest, dist } };
  served
    .set(path, bytes)
    .set(
      `/${registry}/${name}`,
      JSON.stringify({ name, 'dist-tags': { latest: version }, versions }),
    );
}

const program = `${process.platform}-${process.arch}=${join(built, 'praline')}`;
const ours = await run([
  process.execPath,
  join(root, 'scripts/npm/build.mjs'),
  join(scratch, 'release'),
  program,
]);
const others = [
  await pack(join(modules, 'ws')),
  await dependentOf('ganache', '7.4.3'),
  await dependentOf('ganache-core', '^2.13.2'),
  ...(await Promise.all(Object.entries(ORIGINALS).map((entry) => originalOf(...entry)))),
];
for (const file of [...others, ...ours.split('\n')]) await publish(file, 'released');
for (const file of others) await publish(file, 'unreleased');

export const MANAGERS = {
  npm: ['npm', 'install', '--no-audit'],
  pnpm: [join(modules, '.bin/pnpm'), 'install', '--no-frozen-lockfile'],
  yarn: [join(modules, '.bin/yarn'), 'install'],
};

/**
 * Installs a project with the real packages, changes it, and installs it again. Returns its folder.
 * The registry `unreleased` lacks Praline's packages.
 */
export async function install(changed, manager = 'npm', registry = 'released') {
  const url = `${origin}/${registry}/`;
  const folder = folderWith({ '.yarnrc': `registry "${url}"\ndisable-self-update-check true\n` });
  const before = Object.entries(changed.dependencies).map(([name, range]) => [
    name,
    ORIGINALS[name] ?? range,
  ]);
  for (const { dependencies, overrides = {} } of [
    { dependencies: Object.fromEntries(before) },
    changed,
  ]) {
    const manifest = {
      dependencies,
      ...{ npm: { overrides }, yarn: { resolutions: overrides } }[manager],
    };
    writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
    writeFileSync(join(folder, 'pnpm-workspace.yaml'), JSON.stringify({ overrides }));
    await run([...MANAGERS[manager], '--ignore-scripts', '--registry', url], folder);
  }
  return folder;
}
