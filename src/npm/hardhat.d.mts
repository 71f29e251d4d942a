// The plugin for Hardhat 3.

import 'hardhat/types/config';
import type { HardhatPlugin } from 'hardhat/types/plugins';
import type { PluginOptions } from './lib/hardhat/types.js';

declare module 'hardhat/types/config' {
  interface HardhatUserConfig {
    praline?: PluginOptions;
  }
}

declare const plugin: HardhatPlugin;
export default plugin;
