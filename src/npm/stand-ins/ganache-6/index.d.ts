// The names of ganache-core's types. They do not build on those of `praline-node`, which the
// TypeScript 3 of many such projects cannot read.

import { EventEmitter } from 'events';

declare namespace Ganache {
  interface JsonRpcPayload {
    id?: string | number;
    jsonrpc: string;
    method: string;
    params?: any[];
  }

  interface JsonRpcResponse {
    id: number;
    jsonrpc: string;
    result?: any;
    error?: any;
  }

  /** The most common options. All are checked when the chain starts. */
  interface IProviderOptions {
    accounts?: object[];
    blockTime?: number;
    default_balance_ether?: number;
    fork?: string | object;
    gasLimit?: string | number;
    gasPrice?: string | number;
    hardfork?: string;
    logger?: { log(line: string): void };
    mnemonic?: string;
    total_accounts?: number;
    vmErrorsOnRPCResponse?: boolean;
    [option: string]: any;
  }

  type IServerOptions = IProviderOptions;
  type Callback = (error: Error | null, response?: JsonRpcResponse) => void;

  interface Provider extends EventEmitter {
    send(payload: JsonRpcPayload, callback: Callback): void;
    close(callback?: Function): void;
  }

  interface Server extends EventEmitter {
    readonly provider: Provider;
    readonly listening: boolean;
    listen(port?: number | string | object, callback?: (error: any, state: any) => void): void;
    listen(port: number | string, host?: string, callback?: (error: any, state: any) => void): void;
    address(): { address: string; family: string; port: number } | null;
    close(callback?: (error?: Error) => void): void;
    closeAllConnections(): void;
    getConnections(callback: (error: Error | null, count: number) => void): this;
    ref(): this;
    unref(): this;
  }

  function provider(options?: IProviderOptions): Provider;
  function server(options?: IServerOptions): Server;
}

export type JsonRpcPayload = Ganache.JsonRpcPayload;
export type JsonRpcResponse = Ganache.JsonRpcResponse;
export const provider: typeof Ganache.provider;
export const server: typeof Ganache.server;
export default Ganache;
