// Finds a browser. This needs no package, so that `scripts/test.sh` can ask before it has installed any.

import { spawnSync } from 'node:child_process';
import { delimiter, join } from 'node:path';

const NAMES = ['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable'];
const MAC_APPS = ['Chromium', 'Google Chrome'].map((name) => `/Applications/${name}.app/Contents/MacOS/${name}`);

/** Returns the path in `CHROMIUM`, or that of the system's Chromium or Chrome. */
export function chromiumPath() {
  const folders = (process.env.PATH ?? '').split(delimiter);
  const places = [...NAMES.flatMap((name) => folders.map((folder) => join(folder, name))), ...MAC_APPS];
  // Ubuntu's `chromium-browser` may be a stub that only asks for a snap.
  const path = process.env.CHROMIUM || places.find((place) => spawnSync(place, ['--version']).status === 0);
  if (!path) throw new Error('there is no Chromium or Chrome: install one, or set CHROMIUM to its path');
  return path;
}
