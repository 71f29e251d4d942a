//! Lists the calls that take more than one step. Every other call has one write, and its result
//! follows from that write. `docs/rpc.md` tells users what they can see between the steps.

/// The methods that may write more than once, by their first names. For any other method, a second
/// write fails.
pub(crate) const WITH_SEVERAL_WRITES: &[&str] = &[
    // These can carry more data than fits into an entry of the log. Other clients see the parts
    // that have arrived, and their writes can come between two parts.
    "anvil_loadState",
    "cluster_importBlocks",
    "cluster_publish",
    // The gas of each transaction is estimated after the one before it. Other transactions can
    // come between, which EIP-5792 allows for a batch that is not atomic.
    "wallet_sendCalls",
    // A new chain is forked or loaded first. Other clients find it only once it is complete.
    "chain_create",
    // Each chain has its own entries, so other clients can see that only some clocks have moved.
    "chain_increaseTime",
];

/// The methods that write once, and then read receipts or blocks, which are too large for the
/// write's outcome. If another client reverts the chain in between, they answer from that chain.
#[cfg(test)]
pub(crate) const ANSWERED_BY_LATER_READ: &[&str] = &[
    "eth_sendRawTransactionSync",
    "eth_sendTransactionSync",
    "evm_mine_detailed",
];
