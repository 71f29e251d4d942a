// Finds the program: in the npm package for this platform, or at the path in PRALINE_BINARY.

'use strict';

/** Returns the npm package with the program for a platform, by Node's names of operating systems and processors. */
function packageFor(platform, arch) {
  return `praline-node-${platform}-${arch}`;
}

function binary() {
  if (process.env.PRALINE_BINARY) return process.env.PRALINE_BINARY;
  const name = packageFor(process.platform, process.arch);
  const file = process.platform === 'win32' ? 'praline.exe' : 'praline';
  try {
    return require.resolve(`${name}/bin/${file}`);
  } catch {
    throw new Error(
      `praline-node: the package \`${name}\` is missing. It is an optional dependency, which on Linux needs glibc: install ` +
        'without `--omit=optional`, or build the program from source and name it in PRALINE_BINARY',
    );
  }
}

module.exports = { binary, packageFor };
