// The differences between the answers of anvil and of `--like anvil` that answers.test.mjs allows, under their reasons.

export const ALLOWED = {
  'Praline names itself, and has no logo.': [
    /^startup: no line "([ _|()/\\`',V]+|N\.N\.N .*|https:.*)"$/,
    /^web3_clientVersion: result is "anvil\/vN\.N\.N", here "anvil\/vN\.N\.N\/praline/,
    /^\w+_metadata: result\.client(Version|Semver|CommitSha) /,
  ],
  "Logs are often shared, so they never have a provider's key.": [/^startup: no line "Endpoint:/],
  "Only a node's owner gets a provider's key.": [/^anvil_nodeInfo: result\.forkConfig\.forkUrl is ".*\/key", here "http:[/N.:]+"$/],
  'Praline does not emulate Tempo.': [/^anvil_set\w*Fee(AmmLiquidity|Token): no sample$/],
  'Foundry 1.8 needs this field, which anvil has from that version on.': [/^anvil_nodeInfo: result\.network is absent/],
  'A dev chain has no deposit contract.': [/^eth_config: .*DEPOSIT_CONTRACT_ADDRESS is address, here absent$/],
  'anvil 1.7.1 lacks the tracers of these samples.': [/^debug_traceBlockBy\w+: result\[\]\.(result|error)/],
  'anvil answers for another block than the one that was named.': [
    /^eth_feeHistory \(unknown block\): object/,
    /^(debug_traceBlockByNumber|trace_block|trace_replayBlockTransactions) \(pending\): result is list, here empty list$/,
  ],
  'Praline has what anvil leaves out.': [
    /^eth_simulateV1.*: result\[\]\.[\w.[\]]+ is absent/,
    /^erigon_getHeaderByNumber \(pending\): result is null/,
  ],
  'viem recognizes a revert by the text that the specification gives.': [/^eth_simulateV1 \(revert\): .*error\.message is "execution failed"/],
  'The tracer leaves out accounts that do not exist, as in geth.': [/^debug_traceCall.*: result\.0x0+beef is object, here absent$/],
  "Otterscan's specification leaves these fields out of its long lists.": [/^ots_.*\.(logs|logsBloom|totalDifficulty|blobGasPrice) is [\w ]+, here (null|absent)$/],
  'The field is always zero after the merge, and `eth_getBlockByNumber` has it.': [/^\w+_mine_detailed: result\[\]\.totalDifficulty is hex, here absent$/],
};
