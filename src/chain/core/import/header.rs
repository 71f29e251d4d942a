//! Checks a header against its parent, its fork and the results of the execution.

use super::fields::{bad, must_be};
use crate::{
    Chain,
    block::{EXTRA_DATA_BYTES_MAX, GAS_LIMIT_BOUND_DIVISOR, difficulty},
    build::{ELASTICITY, expected_base_fee, is_first_london, next_excess_blob_gas},
    rejection::BadBlock,
    spec::{ForkRules, Hardfork},
};
use alloy::{
    consensus::{EMPTY_OMMER_ROOT_HASH, Header},
    primitives::{B64, Bytes, U256},
};

/// The lowest gas limit.
const GAS_LIMIT_MIN: u64 = 5000;
/// The number of blocks from the DAO fork on that carry its mark.
const DAO_MARKED_BLOCKS: u64 = 10;
/// The mark of the DAO fork, in the extra data.
const DAO_MARK: &[u8] = b"dao-hard-fork";

/// Checks the header before the execution.
pub(super) fn check(chain: &Chain, rules: &ForkRules, header: &Header) -> Result<(), BadBlock> {
    let hash = &chain.head.hash;
    must_be(header.number, "parentHash", hash, &header.parent_hash)?;
    descends(chain, rules, &chain.head.header, header)
}

/// Checks a header against its parent, under the rules of its fork.
pub(super) fn descends(
    chain: &Chain,
    rules: &ForkRules,
    parent: &Header,
    header: &Header,
) -> Result<(), BadBlock> {
    let number = header.number;
    must_be(number, "number", &(parent.number + 1), &number)?;
    let must = |holds: bool, field: &str, wanted: String, got: String| {
        if holds {
            Ok(())
        } else {
            Err(bad(number, field, wanted, got))
        }
    };
    let may_share = chain.appendix.block_rules.imports_shared_seconds;
    must(
        header.timestamp > parent.timestamp || (may_share && header.timestamp == parent.timestamp),
        "timestamp",
        format!("above {}", parent.timestamp),
        header.timestamp.to_string(),
    )?;
    must(
        header.extra_data.len() <= EXTRA_DATA_BYTES_MAX,
        "extraData",
        format!("at most {EXTRA_DATA_BYTES_MAX} bytes"),
        header.extra_data.len().to_string(),
    )?;
    dao_mark(chain, header)?;
    must(
        header.gas_used <= header.gas_limit,
        "gasUsed",
        format!("at most the gas limit {}", header.gas_limit),
        header.gas_used.to_string(),
    )?;
    gas_limit(rules, parent, header)?;
    seal(rules, parent, header)?;
    fork_fields(chain, rules, parent, header)
}

fn dao_mark(chain: &Chain, header: &Header) -> Result<(), BadBlock> {
    let Some(fork) = chain.spec().forks.dao_fork_block else {
        return Ok(());
    };
    if (fork..fork + DAO_MARKED_BLOCKS).contains(&header.number) {
        let mark = Bytes::from_static(DAO_MARK);
        must_be(header.number, "extraData", &mark, &header.extra_data)?;
    }
    Ok(())
}

/// Checks the gas limit (Yellow Paper 4.3.4). The parent of the first London block counts double (EIP-1559).
fn gas_limit(rules: &ForkRules, parent: &Header, header: &Header) -> Result<(), BadBlock> {
    let factor = if is_first_london(rules, parent) {
        ELASTICITY
    } else {
        1
    };
    let before = parent.gas_limit.saturating_mul(factor);
    let bound = before / GAS_LIMIT_BOUND_DIVISOR;
    let limit = header.gas_limit;
    if limit.abs_diff(before) < bound.max(1) && limit >= GAS_LIMIT_MIN {
        return Ok(());
    }
    let wanted = format!("within {bound} of {before} and at least {GAS_LIMIT_MIN}");
    Err(bad(header.number, "gasLimit", wanted, limit.to_string()))
}

/// Checks difficulty, nonce and ommers, which are constant after the merge (EIP-3675).
fn seal(rules: &ForkRules, parent: &Header, header: &Header) -> Result<(), BadBlock> {
    let number = header.number;
    if rules.is_active(Hardfork::Paris) {
        must_be(number, "difficulty", &U256::ZERO, &header.difficulty)?;
        must_be(number, "nonce", &B64::ZERO, &header.nonce)?;
        return must_be(
            number,
            "sha3Uncles",
            &EMPTY_OMMER_ROOT_HASH,
            &header.ommers_hash,
        );
    }
    let wanted = difficulty(rules, parent, header.timestamp);
    must_be(number, "difficulty", &wanted, &header.difficulty)
}

/// Checks the fields that forks have added: they must exist from their fork on, and not before.
fn fork_fields(
    chain: &Chain,
    rules: &ForkRules,
    parent: &Header,
    header: &Header,
) -> Result<(), BadBlock> {
    let number = header.number;
    let from = |fork: Hardfork| rules.is_active(fork);
    let base_fee = from(Hardfork::London).then(|| expected_base_fee(parent, chain.spec()));
    let may_keep =
        chain.stays_free(parent.base_fee_per_gas) || chain.kept_base_fee(parent).is_some();
    if !(may_keep && header.base_fee_per_gas == parent.base_fee_per_gas) {
        must_be(number, "baseFeePerGas", &base_fee, &header.base_fee_per_gas)?;
    }
    let excess = rules
        .blobs
        .map(|params| next_excess_blob_gas(parent, params));
    must_be(number, "excessBlobGas", &excess, &header.excess_blob_gas)?;
    let presence = |field, wanted, got| presence(number, field, wanted, got);
    let cancun = from(Hardfork::Cancun);
    presence(
        "withdrawalsRoot",
        from(Hardfork::Shanghai),
        header.withdrawals_root.is_some(),
    )?;
    presence("blobGasUsed", cancun, header.blob_gas_used.is_some())?;
    presence(
        "parentBeaconBlockRoot",
        cancun,
        header.parent_beacon_block_root.is_some(),
    )?;
    presence(
        "requestsHash",
        from(Hardfork::Prague),
        header.requests_hash.is_some(),
    )
}

/// Checks the fields of Amsterdam, which release 5780f8d did not look at.
pub(super) fn amsterdam_fields(rules: &ForkRules, header: &Header) -> Result<(), BadBlock> {
    let (number, wanted) = (header.number, rules.is_active(Hardfork::Amsterdam));
    let has_list = header.block_access_list_hash.is_some();
    presence(number, "blockAccessListHash", wanted, has_list)?;
    presence(number, "slotNumber", wanted, header.slot_number.is_some())
}

fn presence(number: u64, field: &str, wanted: bool, got: bool) -> Result<(), BadBlock> {
    let word = |there: bool| if there { "there" } else { "absent" }.to_owned();
    if wanted == got {
        Ok(())
    } else {
        Err(bad(number, field, word(wanted), word(got)))
    }
}

/// Compares the results of the execution with the header.
pub(super) fn compare(got_here: &Header, header: &Header) -> Result<(), BadBlock> {
    let number = header.number;
    macro_rules! compare {
        ($($name:literal $field:ident,)+) => {
            $(must_be(number, $name, &got_here.$field, &header.$field)?;)+
        };
    }
    compare! {
        "gasUsed" gas_used,
        "receiptsRoot" receipts_root,
        "logsBloom" logs_bloom,
        "requestsHash" requests_hash,
        "blobGasUsed" blob_gas_used,
        "stateRoot" state_root,
        "blockAccessListHash" block_access_list_hash,
    }
    must_be(number, "hash", &got_here.hash_slow(), &header.hash_slow())
}
