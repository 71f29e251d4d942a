// Follows a guide of the manual as its reader does, block by block:
//
// - A block whose first line is a comment with a file's name is that file.
// - A block that only starts the node does so, on free ports of 127.0.0.1. These replace the default ones in later blocks.
// - Other `sh` blocks run in bash, and keep their variables.
// - A `text` block has whole words of what the block before it printed.
// - A `log` block has lines that the node prints.

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, dirname, join } from 'node:path';
import { freePorts, praline, root, start } from '../../clients/lib/serve.mjs';
import { temporary } from '../node.mjs';

/** @typedef {import('node:test').TestContext} Test */

const machine = `${process.platform}-${process.arch === 'x64' ? 'amd64' : process.arch}`;

/** Returns a page of the manual. */
export const pageOf = (/** @type {string} */ name) => readFileSync(join(root, 'docs', name), 'utf8');

/**
 * Returns a shell in a directory, with `praline`, `cast` and `forge` on its path.
 *
 * @param {Test} t
 */
export async function shellOf(t, { cwd = temporary(t), variables = {} } = {}) {
  const [bin, port] = [temporary(t), await freePorts(3)];
  symlinkSync(praline, join(bin, 'praline'));
  symlinkSync(process.execPath, join(bin, 'node'));
  for (const tool of ['cast', 'forge']) {
    symlinkSync(createRequire(import.meta.url).resolve(`@foundry-rs/${tool}-${machine}/bin/${tool}`), join(bin, tool));
  }
  const { NODE_TEST_CONTEXT: _, ...inherited } = process.env;
  const url = `http://127.0.0.1:${port}`;
  const env = { ...inherited, PATH: bin + delimiter + process.env.PATH, NO_COLOR: '1', FOUNDRY_OFFLINE: 'true', URL: url, ...variables };
  const saved = join(bin, 'variables');
  writeFileSync(saved, '');

  /** Runs commands, and returns their exit code and output. */
  async function run(/** @type {string} */ commands) {
    const script = `set -ae; . "${saved}"\n${commands.replaceAll('127.0.0.1:8545', `127.0.0.1:${port}`)}\nexport -p > "${saved}"`;
    const program = start('bash', ['-c', script], { cwd, env });
    const code = await new Promise((resolve) => program.child.once('close', resolve));
    return { code, output: program.output };
  }

  /** Starts the node, and waits until it can write. */
  async function serve(/** @type {string[]} */ flags) {
    const node = start(praline, [...flags, '--port', `${port}`, '--write-timeout', '30000'], { cwd, env });
    t.after(() => node.stop());
    await node.until(/Listening on /g);
    const { code, output } = await run('praline status --url $URL');
    assert.equal(code, 0, output);
    return node;
  }

  return { cwd, port, url, run, serve };
}

/**
 * Follows a text, and returns the node that it started and the number of outputs that were compared.
 *
 * @param {Awaited<ReturnType<typeof shellOf>>} shell
 * @param {string} text
 */
export async function follow(shell, text) {
  let [node, printed, compared] = [/** @type {ReturnType<typeof start> | undefined} */ (undefined), '', 0];
  for (const [, language, block] of text.matchAll(/^```(\w+)\n(.*?)^```/gms)) {
    const [file, flags] = [/^\/\/ (\S+\.\w+)\n/.exec(block)?.[1], /^(?:npx praline-node|praline)((?: --.*)?)\n$/.exec(block)?.[1]];
    if (file) {
      mkdirSync(dirname(join(shell.cwd, file)), { recursive: true });
      writeFileSync(join(shell.cwd, file), block.replace(/(?<=127\.0\.0\.1:)854[5-7]/g, (port) => `${shell.port + Number(port) - 8545}`));
    } else if (flags !== undefined) {
      node = await shell.serve(flags.replace('0.0.0.0', '127.0.0.1').split(' ').slice(1));
    } else if (language === 'sh') {
      const { code, output } = await shell.run(block.replace(/\bpraline (token|backup|baseline) [^)\n]*/g, '$& --url $URL'));
      assert.equal(code, 0, `${block}\n${output}`);
      printed = output;
    } else if (language === 'log') {
      await node.until(new RegExp(block.trim().replace(/[^\w\s]/g, '\\$&'), 'g'));
      compared++;
    } else if (language !== 'yaml') {
      assert.equal(language, 'text', block);
      assert.match(printed, new RegExp(`(^|\\s)${block.trim().replace(/[^\w\s]/g, '\\$&')}\\.?,?(\\s|$)`));
      compared++;
    }
  }
  assert.ok(node, 'the text starts no node');
  return { node, compared };
}
