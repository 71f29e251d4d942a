// Prints the licence notices of the libraries in the released binaries. `scripts/package.sh notices` runs this.
//
// Cargo lists the libraries, since `cargo deny list` resolves features differently and misses some. The texts are the crates' own
// files, including those of the C code that they bundle, because a standard text lacks the copyright lines.

import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** @typedef {{name: string, version: string, source: string | null, authors: string[], license: string | null, repository: string | null, manifest_path: string}} Crate */

const TARGETS = [
  'x86_64-unknown-linux-gnu',
  'aarch64-unknown-linux-gnu',
  'x86_64-apple-darwin',
  'aarch64-apple-darwin',
  'x86_64-pc-windows-msvc',
  'wasm32-unknown-unknown',
];
const RELEASED = ['--package=praline', '--package=simulator', '--package=praline-tab', '--features=praline/js-tracer'];
const NOTICE_FILE = /(^|[/\\])((un)?licen[cs]es?|copying|copyright|notice)(?![a-z])(?!.*\.rs$)/i;

const root = fileURLToPath(new URL('..', import.meta.url));
const cargo = (/** @type {string[]} */ ...args) => execFileSync('cargo', args, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 28 });
const read = (/** @type {string} */ path) => readFileSync(path, 'utf8').replaceAll('\r', '').trim();

/** The texts for crates that are published without a licence file, in the order of preference. */
const STANDARD_TEXTS = {
  'Apache-2.0': 'Apache License, Version 2.0: see the file LICENSE-APACHE.',
  MIT: read(join(root, 'LICENSE-MIT')).replace(/^.*?(?=Permission is hereby)/s, 'Copyright (c) the authors of each crate\n\n'),
  'CC0-1.0': 'Dedicated to the public domain under CC0 1.0 Universal.',
};

/** Returns the notices of a crate. */
function noticesOf(/** @type {Crate} */ crate) {
  const choices = crate.license?.split(/ OR | ?\/ ?/) ?? [];
  const folder = dirname(crate.manifest_path);
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) => NOTICE_FILE.test(path));
  const texts = paths.sort().map((path) => join(folder, path)).filter((path) => statSync(path).isFile()).map(read);
  const standard = Object.entries(STANDARD_TEXTS).find(([name]) => choices.includes(name));
  const hasOwnFile = paths.some((path) => dirname(path) === '.');
  if (standard && !hasOwnFile && !crate.license?.includes(' AND ')) texts.push(standard[1]);
  if (texts.length === 0) throw new Error(`${crate.name} has no text for its licence ${crate.license}; add one to scripts/notices.mjs`);
  return new Set(texts);
}

const tree = cargo('tree', '--locked', '--edges=normal', '--prefix=none', ...RELEASED, ...TARGETS.map((name) => `--target=${name}`));
const used = new Set(tree.match(/^\S+ v\S+/gm));
/** @type {Crate[]} */
const crates = JSON.parse(cargo('metadata', '--locked', '--all-features', '--format-version=1')).packages;

console.log(`Praline's binaries contain code from the Rust crates below, and from Rust's standard library (MIT OR Apache-2.0).
The list covers all systems, and includes macros that only run during the build. The crates are unmodified. You can get the source
code of each one, including those under MPL-2.0, from its repository or with \`cargo info NAME@VERSION\`.\n`);
/** The crates that share each text. @type {Map<string, string[]>} */
const notices = new Map();
for (const crate of crates.filter(({ name, version, source }) => source && used.has(`${name} v${version}`))) {
  const title = `${crate.name} ${crate.version}`;
  const lines = [`${title}: ${crate.license ?? 'see below'}`, crate.repository, crate.authors.join(', ')];
  console.log(lines.filter(Boolean).join('\n    '));
  for (const text of noticesOf(crate)) notices.set(text, [...(notices.get(text) ?? []), title]);
}
for (const [text, titles] of notices) console.log(`\n${'='.repeat(80)}\n${titles.join('\n')}\n${'-'.repeat(80)}\n${text}`);
