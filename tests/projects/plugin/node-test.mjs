// A config of Hardhat 3 that adds the runner for node:test.

import runner from '@nomicfoundation/hardhat-node-test-runner';
import base from './hardhat.config.js';

export default { ...base, plugins: [...base.plugins, runner] };
