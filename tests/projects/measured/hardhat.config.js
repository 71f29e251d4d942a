import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);

export default {
  paths: { sources: 'sources', cache: 'cache/hardhat' },
  solidity: {
    // npm's solc, so that nothing is downloaded.
    compilers: [{ version: '0.8.37', path: require.resolve('solc/soljson.js'), settings: { optimizer: { enabled: true } } }],
  },
};
