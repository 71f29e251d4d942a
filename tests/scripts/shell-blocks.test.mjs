// Checks that each shell block of the documentation can be pasted into bash and zsh.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root, skipped } from '../clients/lib/serve.mjs';

const pages = execFileSync('git', ['ls-files', '*.md'], { cwd: root, encoding: 'utf8' });
const blocks = pages
  .trim()
  .split('\n')
  .flatMap((page) => {
    const found = readFileSync(join(root, page), 'utf8').matchAll(
      /```(?:sh|bash|shell)\n(.*?)```/gs,
    );
    return Array.from(found, ([, text]) => ({ page, text }));
  });

/** What a prompt treats differently from a script, or zsh from bash. */
const HAZARDS = {
  "a comment, which zsh's prompt runs": ({ bare }) => /(^|\s)#/.test(bare),
  'a pattern, which zsh refuses if no file matches': ({ bare }) =>
    /\w[?[]|\s\[[^\s[]|=\S*\*/.test(bare),
  'an expansion of the history': ({ expanded }) => /![\w!]/.test(expanded),
  'a placeholder that the shell reads': ({ bare }) => /<\w+>|…/.test(bare),
  'a variable with several words, which zsh does not split': ({ text, bare }) =>
    [...text.matchAll(/^(\w+)=["'][^"'$]* .*["']$/gm)].some(([, name]) =>
      bare.includes(`$${name}`),
    ),
};

function hazardsOf(text) {
  const quoted = /'[^']*'|"(?:\\.|[^"\\])*"/g;
  const expanded = text.replace(quoted, (part) => (part[0] === '"' ? part : "''"));
  const block = { text, expanded, bare: text.replace(quoted, "''") };
  return Object.keys(HAZARDS).filter((name) => HAZARDS[name](block));
}

test('no block has a hazard', () => {
  for (const text of ['a # b', 'pip install a[b]', 'echo "a!b"', 'a <url>', 'A="b c"\n$A']) {
    assert.equal(hazardsOf(text).length, 1, text);
  }
  assert.ok(blocks.length > 100);
  const found = blocks.flatMap(({ page, text }) =>
    hazardsOf(text).map((name) => `${page}, ${name}: ${text}`),
  );
  assert.deepEqual(found, []);
});

for (const shell of ['bash', 'zsh']) {
  const name = `${shell} parses each block`;
  const skip = spawnSync(shell, ['-c', ':']).status !== 0 && skipped(name, `needs ${shell}`);
  test(name, { skip }, () => {
    for (const { page, text } of blocks) {
      assert.equal(spawnSync(shell, ['-n'], { input: text }).status, 0, `${page}: ${text}`);
    }
  });
}
