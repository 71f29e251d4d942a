// Installs what the projects need, from npm's registry and by the lock files.
// `npm ci` refuses where the registry lacks an optional package that the lock file lacks too, even one for another machine:
// take versions whose packages for all machines are to be had.
//
//   node tests/projects/install.mjs [FOLDER…]      with folders, installs those instead of the usual ones

import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const here = fileURLToPath(new URL('.', import.meta.url));
const install = `${here}../../scripts/npm_install.sh`;

for (const folder of process.argv.length > 2 ? process.argv.slice(2) : ['', 'hardhat2', 'coverage/sets/npm'])
  execFileSync(install, [here + folder], { stdio: 'inherit' });
