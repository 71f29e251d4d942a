//! Builds the writes of rarely used methods, and those that a node sends at start-up.

use super::{account, dump, unsigned};
use crate::{plan::RareWrite, world::forked_network};
use alloy::{
    consensus::{Header, TxEip1559, TypedTransaction},
    primitives::{Address, B256, TxKind, U256},
};
use praline_chain::{
    Chain, ForkBase,
    command::{Cheat, Permission, ReorgTransaction, Write},
    import::ImportedBlock,
    spec::ChainSpec,
};
use std::sync::Arc;

/// A sender that needs a permission, because its account is unknown or locked.
const SENDER: Address = Address::with_last_byte(0xb0);
/// The hash of its passphrase.
const PASSPHRASE: B256 = B256::with_last_byte(1);

/// Returns a rare write with values derived from `value`.
pub(super) fn write(chain: &Chain, which: RareWrite, value: u64) -> Option<Write> {
    let (spec, small) = (chain.spec(), value % 1_000);
    Some(match which {
        RareWrite::Impersonated => permitted(spec, Permission::Impersonation, value),
        RareWrite::WithPassphrase => {
            let passphrase = if small < 800 { PASSPHRASE } else { B256::ZERO };
            permitted(spec, Permission::Passphrase(passphrase), value)
        }
        RareWrite::Funds => Write::Cheat(Cheat::AddBalance {
            address: SENDER,
            amount: U256::from(u64::MAX),
        }),
        RareWrite::Account if small < 700 => Write::Cheat(Cheat::AddAccount {
            address: SENDER,
            key: None,
            passphrase: PASSPHRASE,
        }),
        RareWrite::Account if small >= 900 => {
            Write::Cheat(Cheat::ImpersonateListed { address: SENDER })
        }
        RareWrite::Account => Write::Cheat(Cheat::LockAccount { address: SENDER }),
        RareWrite::LoadFirst => Write::LoadFirst {
            part: Arc::new(dump(value)),
            newest: chain.sessions().newest(),
        },
        RareWrite::TimedBlocks if small % 3 == 0 => Write::MineRange {
            count: 3 + value % 3,
            interval_seconds: (small < 700).then_some(small),
            timestamp: None,
        },
        RareWrite::TimedBlocks => Write::Mine {
            count: 1 + value % 3,
            interval_seconds: (small < 700).then_some(small),
            timestamp: (small > 400).then(|| chain.head().header.timestamp + small),
        },
        RareWrite::FilledReorg => {
            let transaction = ReorgTransaction::Unsigned(Box::new(unsigned(spec, value, small)));
            let depth = 1 + value % 2;
            Write::Reorg {
                depth,
                transactions: vec![(transaction, depth - 1)],
            }
        }
        RareWrite::MixedMining => Write::Cheat(Cheat::SetMixedMining {
            interval_ms: 500 + small,
        }),
        RareWrite::PriceBump => Write::Cheat(Cheat::SetPriceBump {
            percent: small % 30,
        }),
        RareWrite::ForkInBlock => Write::Fork {
            base: Arc::new(base_in_block(spec, value)?),
            only_new: small < 200,
        },
        RareWrite::Replay => Write::Replay,
        RareWrite::Finality => Write::Cheat(Cheat::SetFinality {
            slots_in_an_epoch: Some(small % 4),
            halted: Some(small > 800),
        }),
    })
}

/// Returns a transaction with a permission. Every fourth one is from a dev account, which needs none.
fn permitted(spec: &ChainSpec, permission: Permission, value: u64) -> Write {
    let mut request = Box::new(unsigned(spec, value, value % 1_000));
    if !value.is_multiple_of(4) {
        request.from = Some(SENDER);
    }
    Write::Permitted {
        request,
        permission,
    }
}

/// Returns a fork base in the middle of a block, with one upstream transaction to replay.
fn base_in_block(spec: &ChainSpec, value: u64) -> Option<ForkBase> {
    let base = forked_network::base();
    // The sender has no funds upstream, so the transaction pays no fee.
    let free = TypedTransaction::Eip1559(TxEip1559 {
        chain_id: base.chain_id,
        gas_limit: 21_000,
        to: TxKind::Call(SENDER),
        ..TxEip1559::default()
    });
    let signed = account(spec, value)?.sign_transaction(free).ok()?;
    let next = ImportedBlock {
        header: Header {
            parent_hash: base.hash,
            number: base.header.number + 1,
            timestamp: base.header.timestamp + 12,
            base_fee_per_gas: Some(0),
            ..base.header.clone()
        },
        transactions: vec![Arc::new(signed)],
        ommers: Vec::new(),
        withdrawals: Some(Vec::new().into()),
    };
    Some(ForkBase {
        replay: Some(Arc::new(next)),
        ..base
    })
}
