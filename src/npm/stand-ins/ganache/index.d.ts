// The names of ganache 7's types. They take a flavor as a parameter, of which Praline has one.

import type * as praline from 'praline-node';

export type EthereumProvider = praline.Provider;
export type Provider = praline.Provider;
export type ProviderOptions<_Flavor = 'ethereum'> = praline.ProviderOptions;
export type Server<_Flavor = 'ethereum'> = praline.Server;
export type ServerOptions<_Flavor = 'ethereum'> = praline.ServerOptions;

export function provider<Flavor = 'ethereum'>(options?: ProviderOptions<Flavor>): Provider;
export function server<Flavor = 'ethereum'>(options?: ServerOptions<Flavor>): Server<Flavor>;

export type _ExperimentalInfo = { version: string; fork: { knownChainIds: number[] } };
export function __experimental_info(): _ExperimentalInfo;

declare const ganache: {
  provider: typeof provider;
  server: typeof server;
  __experimental_info: typeof __experimental_info;
};
export default ganache;
