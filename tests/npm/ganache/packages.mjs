// Puts the stand-ins into a temporary project, under the names of the real packages.

import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { praline, root } from '../../clients/lib/serve.mjs';

export const scratch = mkdtempSync(join(tmpdir(), 'praline-stand-in-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));
const COPIES = {
  'praline-node': 'src/npm',
  ganache: 'src/npm/stand-ins/ganache',
  'ganache-core': 'src/npm/stand-ins/ganache-6',
  'waffle-3': 'tests/npm/ganache/node_modules/waffle-3',
  'waffle-4': 'tests/npm/ganache/node_modules/waffle-4',
};
for (const [name, source] of Object.entries(COPIES)) {
  cpSync(join(root, source), join(scratch, 'ours/node_modules', name), { recursive: true });
}
symlinkSync(join(root, 'tests/npm/ganache/node_modules'), join(scratch, 'node_modules'));
process.env.PRALINE_BINARY = praline;
export const [real, ours] = [createRequire(import.meta.url), createRequire(join(scratch, 'ours/'))];
