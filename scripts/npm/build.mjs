// Builds the npm packages as tarballs: `praline-node-<os>-<cpu>` for each given program,
// `praline-node`, and the stand-ins for ganache.
//
//   node scripts/npm/build.mjs OUT linux-x64=target/dist/praline [darwin-arm64=… win32-x64=…]
//
// Names of systems and processors are Node's (`process.platform`, `process.arch`). The version is that of Cargo.toml. The
// last lines are the tarballs' paths; publish them in that order. This script publishes nothing.
// A `praline-simulator` and a `LICENSE-THIRD-PARTY` beside a program go into its package. scripts/package.sh provides both.
// With `--private` before OUT, npm refuses to publish the packages, and the stand-ins depend on the
// files in OUT, because no registry has them. scripts/pack.sh uses that.

import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const here = fileURLToPath(new URL('.', import.meta.url));
const root = join(here, '../..');
const { packageFor } = createRequire(import.meta.url)('../../src/npm/lib/binary.cjs');

const isPrivate = process.argv[2] === '--private';
const [out, ...programs] = process.argv.slice(isPrivate ? 3 : 2);
if (!out || programs.length === 0 || !programs.every((program) => /^\w+-\w+=./.test(program))) {
  console.error(
    'usage: node scripts/npm/build.mjs OUT OS-CPU=PROGRAM…\n' +
      'for this machine: node scripts/npm/build.mjs packages ' +
      `${process.platform}-${process.arch}=target/release/praline && npm i ./packages/praline-node-*.tgz`,
  );
  process.exit(2);
}

const version = /^version = "(.+)"$/m.exec(readFileSync(join(root, 'Cargo.toml'), 'utf8'))[1];
const work = mkdtempSync(join(tmpdir(), 'praline-npm-build-'));
// npm accepts a package from a workflow only if it names the workflow's repository.
const repository = process.env.GITHUB_REPOSITORY && {
  type: 'git',
  url: `git+https://github.com/${process.env.GITHUB_REPOSITORY}.git`,
};
const write = (file, value) => writeFileSync(file, `${JSON.stringify(value, null, 2)}\n`);

/** Packs a folder, and returns the tarball's path. */
function pack(folder) {
  const output = execFileSync('npm', ['pack', '--json', '--ignore-scripts', '--pack-destination', resolve(out)], {
    cwd: folder,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    shell: process.platform === 'win32',
  });
  // npm 11 prints an array, npm 12 an object by package name.
  const [{ filename }] = Object.values(JSON.parse(output));
  return join(resolve(out), filename);
}

function addLicenses(folder) {
  for (const name of ['LICENSE-MIT', 'LICENSE-APACHE']) cpSync(join(root, name), join(folder, name));
}

function platformPackage(platform, arch, program) {
  const name = packageFor(platform, arch);
  const folder = join(work, name);
  const file = platform === 'win32' ? 'praline.exe' : 'praline';
  mkdirSync(join(folder, 'bin'), { recursive: true });
  // npm leaves links out of a tarball, so this copies the target.
  cpSync(realpathSync(program), join(folder, 'bin', file));
  chmodSync(join(folder, 'bin', file), 0o755);
  const simulator = file.replace('praline', 'praline-simulator');
  const built = join(dirname(realpathSync(program)), simulator);
  if (existsSync(built)) cpSync(built, join(folder, 'bin', simulator));
  const notices = join(dirname(program), 'LICENSE-THIRD-PARTY');
  if (existsSync(notices)) cpSync(notices, join(folder, 'LICENSE-THIRD-PARTY'));
  else if (!isPrivate) console.error(`${name} lacks the notices of its libraries; use scripts/package.sh for a package that you distribute`);
  addLicenses(folder);
  write(join(folder, 'package.json'), {
    name,
    version,
    private: isPrivate || undefined,
    description: `The program of the package \`praline-node\`, for ${platform} on ${arch}`,
    license: 'MIT OR Apache-2.0',
    repository,
    os: [platform],
    cpu: [arch],
    libc: platform === 'linux' ? ['glibc'] : undefined,
    files: ['bin', 'LICENSE-*'],
    preferUnplugged: true,
  });
  return pack(folder);
}

/** Packs a folder of the repository, after `complete` has added to its manifest. */
function sourcePackage(source, complete) {
  const manifest = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  const folder = join(work, manifest.name);
  cpSync(source, folder, { recursive: true, filter: (file) => !file.includes('node_modules') });
  addLicenses(folder);
  complete(manifest);
  write(join(folder, 'package.json'), { ...manifest, version, repository, private: isPrivate || undefined });
  return pack(folder);
}

function addPlatforms(manifest, names) {
  for (const name of names) {
    // yarn fails if its registry lacks an optional dependency, but does not look for an optional
    // peer.
    manifest[isPrivate ? 'peerDependencies' : 'optionalDependencies'][name] = version;
    if (isPrivate) manifest.peerDependenciesMeta[name] = { optional: true };
  }
}

try {
  mkdirSync(out, { recursive: true });
  const tarballs = {};
  for (const entry of programs) {
    const [target, program] = [entry.slice(0, entry.indexOf('=')), entry.slice(entry.indexOf('=') + 1)];
    const [platform, arch] = target.split('-');
    tarballs[packageFor(platform, arch)] = platformPackage(platform, arch, program);
  }
  tarballs['praline-node'] = sourcePackage(join(root, 'src/npm'), (manifest) => addPlatforms(manifest, Object.keys(tarballs)));
  const files = Object.entries(tarballs).map(([name, tarball]) => [name, `file:${tarball}`]);
  const dependencies = isPrivate ? Object.fromEntries(files) : { 'praline-node': version };
  const standIns = join(root, 'src/npm/stand-ins');
  for (const name of readdirSync(standIns)) {
    tarballs[name] = sourcePackage(join(standIns, name), (manifest) => Object.assign(manifest, { dependencies }));
  }
  for (const tarball of Object.values(tarballs)) console.log(tarball);
} finally {
  rmSync(work, { recursive: true, force: true });
}
