// Copies the manual to a directory for mdBook, which reads nothing outside of it:
//
//   node scripts/site/stage.mjs DIR
//
// Each entry of docs/SUMMARY.md becomes a page, also one outside docs/. Any other linked file is copied below `files/`: a
// picture as it is, the rest as text. So the site needs no repository, and shows the files of its own version.

import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../../', import.meta.url));
const source = join(process.argv[2], 'src');
const SUMMARY = 'docs/SUMMARY.md';
/** Code, which stays as it is, or the start of a link and its path. */
const LINK = /^ *```.*?^ *```|`[^`\n]*`|(\]\(|\bsrc(?:set)?=")(?![a-z]+:)([^)"#\s]+)/gms;

const read = (/** @type {string} */ path) => readFileSync(join(root, path), 'utf8');

/** Returns the name of a page on the site. */
function nameOf(/** @type {string} */ path) {
  if (path === 'README.md') return 'index.md';
  if (path === SUMMARY) return 'contents.md';
  return path.startsWith('docs/') ? basename(path) : `${path.replace(/^\.github\/|\/README\.md$|\.md$/g, '').replaceAll('/', '-').toLowerCase()}-page.md`;
}

const listed = [...read(SUMMARY).matchAll(/\]\((.*?)\)/g)].map(([, link]) => posix.join('docs', link));
const pages = new Map([...listed, SUMMARY].map((path) => [path, nameOf(path)]));

/** Copies a file that is no page, and returns its path on the site. */
function attach(/** @type {string} */ path) {
  // Hosts and archives leave hidden directories out, and mdBook rewrites any link that contains `.md`.
  const copy = `files/${path.replace(/(^|\/)\./g, '$1').replace(/\.md$/, '')}${/\.(webp|png|svg)$/.test(path) ? '' : '.txt'}`;
  cpSync(join(root, path), join(source, copy));
  return copy;
}

/** Returns the text of a page with the links of the site. */
function relinked(/** @type {string} */ page) {
  return read(page).replace(LINK, (all, start, link) => {
    if (!start) return all;
    const path = posix.join(posix.dirname(page), link);
    return start + (pages.get(path) ?? attach(path));
  });
}

/** The search matches the beginnings of words, so a method's entry gets its name without the namespace, too. */
const searchable = (/** @type {string} */ text) => text.replace(/^### [a-z]+_(\w+)\n/gm, '$&\n<div hidden>$1</div>\n');

mkdirSync(source, { recursive: true });
for (const [path, name] of pages) writeFileSync(join(source, name), searchable(relinked(path)));
const summary = relinked(SUMMARY);
writeFileSync(join(source, 'SUMMARY.md'), `${summary}\n---\n\n[All pages](contents.md)\n`);
// mdBook needs the parts as titles; on a page they are sections.
writeFileSync(join(source, 'contents.md'), summary.replaceAll('\n# ', '\n## '));
