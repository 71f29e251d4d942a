import { fileURLToPath } from 'node:url';
import ignition from '@nomicfoundation/hardhat-ignition';

const compiler = { version: '0.8.37', path: fileURLToPath(import.meta.resolve('solc/soljson.js')) };

export default {
  plugins: [ignition],
  paths: { ignition: '.' },
  solidity: { profiles: { default: compiler, production: compiler } },
  networks: { cluster: { type: 'http', url: process.env.PRALINE_URL } },
};
