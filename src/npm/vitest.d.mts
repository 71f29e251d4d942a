import type { ChainsOptions } from './index.cjs';

/** The node of a run. */
export interface TestNode {
  /** Its main chain, of which each test gets a copy. */
  url: string;
  /** The URLs of its chains by name, with `main`. */
  chains: Record<string, string>;
  /** Ends the node, unless it is that of `RPC_URL`. */
  close(): Promise<void>;
}

/**
 * For vitest's `globalSetup`: starts a private node with the program's own defaults and these flags. If a Praline answers at the
 * environment variable `RPC_URL`, it uses that node instead, and says so. With `trace`, or with `PRALINE_TRACE=1`, the error of a
 * failed test also gets call trees. If several projects start a node, each passes the argument of its global setup as `project`.
 */
export function startNode(
  options?: ChainsOptions & {
    flags?: string[];
    trace?: boolean;
    project?: { config: { name?: string }; isRootProject?(): boolean };
  },
): Promise<TestNode>;

/**
 * Returns a fixture for `test.extend`: what `connect` makes of the URL of a new branch. The error of a failed test gets the
 * Solidity stack traces of that branch. With `RPC_URL`, the branch of a failed test stays.
 */
export function branchFixture<Client>(
  connect: (url: string) => Client | Promise<Client>,
): (
  context: { task: { file?: { projectName?: string }; result?: { errors?: { message: string; stack?: string }[] } } },
  use: (client: Client) => Promise<void>,
) => Promise<void>;

/**
 * As `branchFixture`, for several chains at one moment: what `connect` makes of each branch, by the name of its chain.
 * The main chain is copied with the chains in `names`. The default is all chains of the run's own node. With `RPC_URL`, it is the
 * `chains` of `startNode`, or else the chains that the node was started with.
 */
export function chainsFixture<Client>(
  connect: (url: string, name: string) => Client | Promise<Client>,
  names?: (string | number)[],
): ReturnType<typeof branchFixture<Record<string, Client>>>;
