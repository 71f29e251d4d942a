// Follows sections of the guide for apps in a temporary project.

import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { follow, pageOf, shellOf } from '../guides/reader.mjs';
import { temporary } from '../node.mjs';

export async function followGuide(t, folder, titles, variables = {}) {
  const shell = await shellOf(t, { variables: { XDG_STATE_HOME: temporary(t), ...variables } });
  symlinkSync(join(folder, 'node_modules'), join(shell.cwd, 'node_modules'));

  const [introduction, ...sections] = pageOf('apps.md').split('\n## ');
  const chosen = sections.filter((section) => titles.some((title) => section.startsWith(title)));
  return { shell, ...(await follow(shell, [introduction, ...chosen].join('\n'))) };
}
