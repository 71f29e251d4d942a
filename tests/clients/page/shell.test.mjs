import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import test from 'node:test';
import { sh } from '../../../src/page/shell.js';

test('each value reaches a command as one word', () => {
  const values = ["f'; echo MARK; '(uint256)", '0x1; echo MARK', 'http://x$(echo MARK):1', '`echo MARK`', '', '*', '~', 'a b', '\\', '[::1]'];
  const printed = execFileSync('sh', ['-c', sh`printf '%s\\n' ${values} ${[]} ${values[0]}ether`], { encoding: 'utf8' });
  assert.deepEqual(printed.split('\n'), [...values, `${values[0]}ether`, '']);
});

test('plain values stay as they are, and control characters become spaces', () => {
  assert.equal(sh`cast rpc ${['anvil_mine', 2]} ${[]} -r ${'http://127.0.0.1:8545'}`, 'cast rpc anvil_mine 2 -r http://127.0.0.1:8545');
  assert.equal(sh`cast run ${'a\u0003b\nc'}`, "cast run 'a b c'");
});

test('every command of the page has the tag', () => {
  const folder = new URL('../../../src/page/', import.meta.url);
  const files = readdirSync(folder, { recursive: true }).filter((name) => name.endsWith('.js'));
  const commands = files.flatMap((name) => readFileSync(new URL(name, folder), 'utf8').match(/.{2}`(cast|forge|praline|curl) .*/g) ?? []);
  assert.ok(commands.length > 5);
  assert.deepEqual(commands.filter((command) => !command.startsWith('sh`')), []);
});
