// Checks that each link within a built site leads to a file, and to an anchor in it:
//
//   node scripts/site/links.mjs DIR

import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

const site = process.argv[2];
const names = readdirSync(site).filter((name) => name.endsWith('.html') && name !== '404.html');
const pages = new Map(names.map((name) => [name, readFileSync(join(site, name), 'utf8')]));

let [count, broken] = [0, 0];
for (const [name, page] of pages) {
  for (const [, link] of page.matchAll(/<\w+ [^>]*?\b(?:href|src|srcset)="(?![a-z]+:)([^"]+)"/g)) {
    const [file, anchor] = decodeURIComponent(link).split('#');
    const target = file || name;
    count++;
    if (anchor ? pages.get(target)?.includes(` id="${anchor}"`) : existsSync(join(site, target))) continue;
    broken++;
    console.error(`${name}: ${link} leads nowhere`);
  }
}
console.log(`${pages.size} pages, ${count} links, ${broken} broken`);
process.exitCode = count > 0 && broken === 0 ? 0 : 1;
