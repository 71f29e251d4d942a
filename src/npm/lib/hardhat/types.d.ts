/** The key `praline` of Hardhat's config. */
export interface PluginOptions {
  /** Further flags of the node, such as `['--coverage-include', 'dependencies']`. */
  flags?: string[];
  /** The percentage of lines below which a run with `--praline-cov` fails. */
  minCoverage?: number;
}
