import { fileURLToPath } from 'node:url';

const path = fileURLToPath(import.meta.resolve('solc/soljson.js'));
/** @type {Record<string, object>} */
const SETTINGS = { plain: {}, optimized: { optimizer: { enabled: true } }, ir: { optimizer: { enabled: true }, viaIR: true } };
const build = process.env.BUILD ?? 'plain';

export default {
  solidity: { version: '0.8.37', path, settings: SETTINGS[build] },
  paths: { sources: 'sources', artifacts: `artifacts/${build}`, cache: `cache/${build}` },
};
