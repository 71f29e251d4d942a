// The plugin for Hardhat 2. Projects that resolve modules without `exports` find this file by its name.

import 'hardhat/types/config';
import type { PluginOptions } from './lib/hardhat/types';

declare module 'hardhat/types/config' {
  interface HardhatUserConfig {
    praline?: PluginOptions;
  }
}
