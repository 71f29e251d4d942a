#![allow(clippy::unwrap_used)]
use super::*;
use crate::methods::table::Concurrency;

#[test]
fn every_name_is_given_once() {
    let names: Vec<&str> = all()
        .flat_map(|method| method.names.iter().copied())
        .collect();
    let unique: BTreeSet<&str> = names.iter().copied().collect();
    assert_eq!(names.len(), unique.len());
    assert!(unique.iter().all(|name| name.contains('_')));
}

/// The methods that ganache, anvil and Hardhat share, and those that cast, ethers, viem, web3 and web3.py call.
#[test]
fn the_names_that_clients_use_are_there() {
    let wanted = "web3_clientVersion web3_sha3 net_version net_listening eth_accounts eth_blockNumber eth_call \
        eth_chainId eth_coinbase eth_estimateGas eth_feeHistory eth_gasPrice eth_getBalance eth_getBlockByHash \
        eth_getBlockByNumber eth_getBlockReceipts eth_getBlockTransactionCountByHash \
        eth_getBlockTransactionCountByNumber eth_getCode eth_getFilterChanges eth_getFilterLogs eth_getLogs \
        eth_getProof eth_getStorageAt eth_getTransactionByBlockHashAndIndex eth_getTransactionByBlockNumberAndIndex \
        eth_getTransactionByHash eth_getTransactionCount eth_getTransactionReceipt eth_maxPriorityFeePerGas \
        eth_newBlockFilter eth_newFilter eth_newPendingTransactionFilter eth_sendRawTransaction eth_sendTransaction \
        eth_sign eth_signTransaction eth_signTypedData_v4 eth_subscribe eth_syncing eth_uninstallFilter \
        eth_unsubscribe eth_createAccessList eth_blobBaseFee personal_sign txpool_status txpool_content \
        txpool_inspect evm_mine evm_snapshot evm_revert evm_increaseTime evm_setNextBlockTimestamp evm_setAutomine \
        evm_setIntervalMining evm_setTime anvil_setBalance anvil_setCode anvil_setNonce anvil_setStorageAt anvil_mine \
        anvil_impersonateAccount anvil_stopImpersonatingAccount hardhat_setBalance hardhat_setCode hardhat_setNonce \
        hardhat_setStorageAt hardhat_mine hardhat_impersonateAccount hardhat_stopImpersonatingAccount \
        hardhat_metadata anvil_nodeInfo cluster_status cluster_leader cluster_push cluster_get cluster_info \
        rpc_modules debug_getRawBlock";
    let methods = by_name();
    for name in wanted.split_whitespace() {
        assert!(methods.contains_key(name), "{name}");
    }
}

#[test]
fn batches_run_only_independent_calls_concurrently() {
    let methods = by_name();
    for (name, concurrency) in [
        ("eth_getBalance", Concurrency::Reads),
        ("eth_sendRawTransaction", Concurrency::Sends),
        ("eth_sendUnsignedTransaction", Concurrency::Sends),
        ("evm_mine", Concurrency::Alone),
        ("eth_getFilterChanges", Concurrency::Alone),
    ] {
        assert_eq!(methods[name].concurrency, concurrency, "{name}");
    }
}

/// Their parameters are never printed.
#[test]
fn methods_that_take_a_passphrase_or_a_key_are_marked() {
    // A URL often holds a key.
    let others = [
        "eth_sign",
        "eth_signTransaction",
        "evm_addAccount",
        "evm_removeAccount",
        "cluster_devKeys",
        "cluster_createToken",
        "cluster_tokens",
        "cluster_revokeToken",
        "cluster_resumeToken",
        "anvil_reset",
        "anvil_setRpcUrl",
    ];
    let without = [
        "personal_ecRecover",
        "personal_listAccounts",
        "personal_lockAccount",
    ];
    for method in all() {
        let takes_one = method.names.iter().any(|name| {
            (name.starts_with("personal_") && !without.contains(name)) || others.contains(name)
        });
        assert_eq!(
            method.secrets != crate::methods::table::Secrets::None,
            takes_one,
            "{method:?}"
        );
    }
}
