//! The commands of the chain: the content of log entries, and their outcomes.
//!
//! An entry holds everything that its result depends on (times, random values, senders), so applying it is a pure
//! function.

mod codec;
mod conditions;
mod envelope;
mod fork;
mod intent;
mod joint;
mod kind;
pub mod load;
pub(crate) mod origin;
mod protocol;
mod request;
mod rules;
mod start;
mod steps;

use crate::{
    ChainPoint,
    block::{ImportedBlock, ProposedBlock},
    facts::Facts,
    rejection::BadBlock,
    replication::tokens::TokenChange,
    spec::Instamine,
    transaction::SignedTransaction,
    wire,
};
use alloy::{
    primitives::{Address, B256, Bytes, U256},
    rpc::types::TransactionRequest,
};
use load::LoadPart;
use praline_types::RequestId;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub use codec::CodecError;
pub use envelope::{Envelope, Extension};
pub use fork::{ForkBase, ForkPoint, LiveNetwork};
pub use joint::JointEntry;
pub use protocol::Requirement;
pub use start::{SettingsChange, StartStep};
pub use {
    conditions::Conditions,
    intent::Intent,
    kind::Growth,
    request::{Action, Command, RuledCommand, WireCommand},
    rules::{Rule, SendRule},
    steps::{Moment, Step},
};

/// A change of the chain other than by transactions and mining, which clients request by its own method.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cheat {
    /// `evm_snapshot` → [`Outcome::Snapshot`].
    Snapshot,
    /// `evm_revert` → [`Outcome::Flag`]: whether the snapshot existed.
    Revert {
        /// The id that `evm_snapshot` returned.
        id: u64,
    },
    /// `evm_increaseTime` → [`Outcome::Seconds`]: the whole offset.
    IncreaseTime {
        /// Seconds to add to the offset of the chain's clock; may be negative. Release 9bdc5ad had an `i64`, which has
        /// the same bytes in postcard.
        seconds: i128,
    },
    /// `evm_setTime`: sets the chain's clock → [`Outcome::Seconds`]: the change of the offset.
    SetTime {
        /// Unix seconds.
        timestamp: u64,
        /// Real time of the request, Unix milliseconds.
        now_ms: u64,
    },
    /// `evm_setNextBlockTimestamp`.
    SetNextBlockTimestamp {
        /// Unix seconds.
        timestamp: u64,
    },
    /// `anvil_setBlockTimestampInterval`; `None` removes it → [`Outcome::Flag`]: whether there was one.
    SetBlockTimestampInterval {
        /// Seconds between blocks.
        seconds: Option<u64>,
    },
    /// `evm_setAutomine`.
    SetAutomine {
        /// Whether a transaction is mined at once.
        enabled: bool,
    },
    /// `evm_setIntervalMining`.
    SetIntervalMining {
        /// Milliseconds between blocks; 0 switches interval mining off.
        interval_ms: u64,
    },
    /// `anvil_setBalance`.
    SetBalance {
        /// The account.
        address: Address,
        /// Wei.
        balance: U256,
    },
    /// `anvil_addBalance`.
    AddBalance {
        /// The account.
        address: Address,
        /// Wei to add.
        amount: U256,
    },
    /// `anvil_setCode`.
    SetCode {
        /// The account.
        address: Address,
        /// Runtime code.
        code: Bytes,
    },
    /// `anvil_setNonce`.
    SetNonce {
        /// The account.
        address: Address,
        /// The nonce of the next transaction.
        nonce: u64,
    },
    /// `anvil_setStorageAt`.
    SetStorageAt {
        /// The account.
        address: Address,
        /// The slot.
        slot: U256,
        /// The new value.
        value: U256,
    },
    /// `hardhat_impersonateAccount` and `--unlock`.
    Impersonate {
        /// The account whose transactions need no key.
        address: Address,
    },
    /// `anvil_stopImpersonatingAccount`.
    StopImpersonating {
        /// The account.
        address: Address,
    },
    /// `anvil_autoImpersonateAccount`.
    AutoImpersonate {
        /// Whether transactions of every account need no key.
        enabled: bool,
    },
    /// `anvil_setCoinbase`.
    SetCoinbase {
        /// The beneficiary of blocks from now on.
        address: Address,
    },
    /// `anvil_setNextBlockBaseFeePerGas`.
    SetNextBlockBaseFee {
        /// Wei, for the next block only.
        base_fee: u64,
    },
    /// `hardhat_setPrevRandao`, for the next block only.
    SetNextPrevRandao {
        /// The value that `PREVRANDAO` returns.
        value: B256,
    },
    /// `anvil_setBlockGasLimit`, `evm_setBlockGasLimit`.
    SetBlockGasLimit {
        /// The gas limit of blocks from now on.
        gas_limit: u64,
    },
    /// `anvil_setMinGasPrice`.
    SetMinGasPrice {
        /// Wei.
        price: u128,
    },
    /// `anvil_setChainId`.
    SetChainId {
        /// The chain id from now on.
        chain_id: u64,
    },
    /// `anvil_dropTransaction` → [`Outcome::Removed`].
    DropTransaction {
        /// The transaction's hash.
        hash: B256,
    },
    /// `anvil_dropAllTransactions`.
    DropAllTransactions,
    /// `anvil_removePoolTransactions`.
    DropTransactionsOf {
        /// The sender.
        address: Address,
    },
    /// `anvil_rollback`. As an entry it is one of release 9bdc5ad, which also removed the cheats since the block that
    /// stays; [`Body::Rewind`] replaces it.
    Rollback {
        /// The number of blocks to remove.
        depth: u64,
    },
    /// `anvil_reset`: restores the chain's start.
    Reset,
    /// `miner_setExtra`.
    SetExtraData {
        /// At most 32 bytes.
        data: Bytes,
    },
    /// `personal_newAccount`, `personal_importRawKey`, `evm_addAccount` → [`Outcome::Flag`]: whether the account is
    /// new.
    AddAccount {
        /// The account.
        address: Address,
        /// Its private key; `None` for an account whose transactions need no signature.
        key: Option<B256>,
        /// Keccak-256 of the passphrase.
        passphrase: B256,
    },
    /// `evm_removeAccount` → [`Outcome::Flag`]: whether the account existed.
    RemoveAccount {
        /// The account.
        address: Address,
        /// Keccak-256 of the passphrase.
        passphrase: B256,
    },
    /// `personal_lockAccount` → [`Outcome::Flag`]: whether the account exists.
    LockAccount {
        /// The account.
        address: Address,
    },
    /// `personal_unlockAccount` → [`Outcome::Flag`]: whether the account exists.
    UnlockAccount {
        /// The account.
        address: Address,
        /// Keccak-256 of the passphrase.
        passphrase: B256,
        /// Real time, in Unix milliseconds, at which the account is locked again; `u64::MAX`: never.
        until_ms: u64,
    },
    /// `anvil_impersonateSignature` of release 9bdc5ad, for `ecrecover` only. [`Cheat::ImpersonateSigner`] replaces it.
    ImpersonateSignature {
        /// 65 bytes: r, s, v.
        signature: Bytes,
        /// The address that `ecrecover` returns for it.
        address: Address,
    },
    /// Sets whether the response to a transaction that is mined at once comes before or after its block.
    SetInstamine {
        /// The mode.
        mode: Instamine,
    },
    /// `anvil_impersonateSignature`.
    ImpersonateSigner {
        /// 65 bytes: r, s, v.
        signature: Bytes,
        /// The address that `ecrecover` returns for it, and the authority of an EIP-7702 authorization with it.
        address: Address,
    },
    /// Mines for each transaction and at intervals (`--mixed-mining`).
    SetMixedMining {
        /// Milliseconds between blocks.
        interval_ms: u64,
    },
    /// Sets the price of a replacement in the pool (`--price-bump`).
    SetPriceBump {
        /// The percentage by which a replacement must raise each fee.
        percent: u64,
    },
    /// `anvil_impersonateAccount`: as [`Cheat::Impersonate`], and `eth_accounts` lists the account meanwhile.
    ImpersonateListed {
        /// The account.
        address: Address,
    },
    /// Changes how `safe` and `finalized` follow the head; `None` leaves a setting as it is.
    SetFinality {
        /// The blocks of an epoch.
        slots_in_an_epoch: Option<u64>,
        /// Whether both blocks stay where they are.
        halted: Option<bool>,
    },
    /// `evm_snapshot` beyond [`SNAPSHOTS_MAX`](crate::SNAPSHOTS_MAX), where [`Cheat::Snapshot`] would remove the
    /// oldest.
    FurtherSnapshot,
}

impl Cheat {
    /// Returns whether the cheat needs old blocks or states, so that everything before it must be applied first.
    pub fn needs_history(&self) -> bool {
        matches!(self, Self::Rollback { .. } | Self::Reset)
    }
}

/// The permission to send an unsigned transaction although its sender's account is locked. It is sent with the
/// transaction, so no account stays unlocked if a client or a node stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Permission {
    /// `eth_sendUnsignedTransaction`: the sender is impersonated for this transaction only.
    Impersonation,
    /// `personal_sendTransaction`: Keccak-256 of the account's passphrase.
    Passphrase(B256),
}

/// A transaction for a block of a reorg.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReorgTransaction {
    /// A signed transaction.
    Signed(Arc<SignedTransaction>),
    /// An unsigned transaction from an account that the chain holds or impersonates. Its nonce is the next one on the
    /// new branch.
    Unsigned(#[serde(with = "wire::json")] Box<TransactionRequest>),
}

impl ReorgTransaction {
    /// Returns whether the transaction carries blobs.
    pub fn has_blobs(&self) -> bool {
        match self {
            Self::Signed(signed) => signed.sidecar.is_some(),
            Self::Unsigned(request) => request.sidecar.is_some(),
        }
    }
}

/// A client's write, before the leader turns it into log entries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Write {
    /// A signed transaction, whose sender the receiving node has recovered.
    Transaction(Arc<SignedTransaction>),
    /// An unsigned transaction from an account that the chain holds or impersonates. The leader assigns its nonce and
    /// missing fields.
    Unsigned(#[serde(with = "wire::json")] Box<TransactionRequest>),
    /// Mines blocks now.
    Mine {
        /// The number of blocks.
        count: u64,
        /// Seconds between the blocks; `None`: the chain's own rule.
        interval_seconds: Option<u64>,
        /// The first block's timestamp, if the caller sets it (`evm_mine(timestamp)`).
        timestamp: Option<u64>,
    },
    /// Imports consecutive blocks, up to the first invalid one.
    Import(Vec<Arc<ImportedBlock>>),
    /// A cheat.
    Cheat(Cheat),
    /// Stores a value under a key (`cluster_push`).
    KvPut {
        /// The key.
        key: String,
        /// The value, JSON text.
        value: String,
    },
    /// `anvil_reorg`: replaces the newest blocks.
    Reorg {
        /// The number of blocks to replace.
        depth: u64,
        /// Transactions, each with the index of its new block (0 is the lowest).
        transactions: Vec<(ReorgTransaction, u64)>,
    },
    /// A part of a dump.
    Load(Arc<LoadPart>),
    /// Sends an unsigned transaction with a permission, for an account that is locked.
    Permitted {
        /// The transaction.
        #[serde(with = "wire::json")]
        request: Box<TransactionRequest>,
        /// The permission.
        permission: Permission,
    },
    /// Replaces the whole chain by a fork of an upstream network.
    Fork {
        /// The start of the fork.
        base: Arc<ForkBase>,
        /// Whether this is only done if nothing has happened to the chain.
        only_new: bool,
    },
    /// Adds values at the block from which the chain forks.
    Facts(Arc<Facts>),
    /// Executes the beginning of the upstream network's next block, if the fork has one and nothing else has happened
    /// yet.
    Replay,
    /// A part of a dump, for a chain without later requests: several members may load the same file at their start, and
    /// clients may use the chain meanwhile.
    LoadFirst {
        /// The part.
        part: Arc<LoadPart>,
        /// The newest request in the chain's sessions. Blocks that are mined at intervals do not change it.
        newest: Option<RequestId>,
    },
    /// Records what a member's start does once for the whole cluster.
    Start(Arc<StartStep>),
    /// Keeps the numbers of the later variants. No member sends it.
    Retired,
    /// Creates or revokes a token.
    Token(TokenChange),
    /// As [`Write::Mine`], but the empty blocks between the first and the last one are a range.
    MineRange {
        /// The number of blocks.
        count: u64,
        /// Seconds between the blocks; `None`: the chain's own rule.
        interval_seconds: Option<u64>,
        /// The first block's timestamp, if the caller sets it.
        timestamp: Option<u64>,
    },
}

/// The outcome of a write, the same on every node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The write succeeded and returns nothing.
    Done,
    /// The hash of a transaction that is mined or in the pool.
    Transaction(B256),
    /// Blocks were mined: the first and the last number.
    Mined {
        /// The first block's number.
        first: u64,
        /// The last block's number.
        last: u64,
    },
    /// The result of an import.
    Imported {
        /// The number of imported blocks.
        count: u64,
        /// The first invalid block, if there was one.
        refused: Option<Box<BadBlock>>,
    },
    /// The id of a snapshot.
    Snapshot(u64),
    /// A yes or no, whose meaning depends on the cheat.
    Flag(bool),
    /// Seconds.
    Seconds(i128),
    /// The transaction that was removed, if there was one.
    Removed(Option<B256>),
    /// A value was stored under a key.
    KvPut {
        /// The index of the log entry that stored it.
        index: u64,
    },
    /// A yes or no for each of several chains.
    Flags(Vec<bool>),
}

/// The outcome of a client's request, as its log entry carries it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// The request.
    pub request: RequestId,
    /// The outcome, if the leader can compute it; `None`: the outcome of applying the entry.
    pub outcome: Option<Outcome>,
    /// Whether this finishes the request. Mining many blocks takes several entries.
    pub complete: bool,
}

/// An entry of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The position of the chain on which the entry was built (see [`crate::Chain::position`]). On any other chain the
    /// entry is skipped, on every node alike.
    pub base: B256,
    /// Unix milliseconds at the leader when it proposed the entry.
    pub proposed_at_ms: u64,
    /// The requests that the entry serves.
    pub answers: Vec<Answer>,
    /// The change that the entry makes.
    pub body: Body,
    /// The newest entry that the leader had applied when it built this one. A member with another chain after that
    /// entry stops, because it would skip this entry and all later ones. `None`: release 9bdc5ad wrote the entry.
    #[serde(skip)]
    pub applied: Option<ChainPoint>,
}

/// Identifies the newest log entry that changed a chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryInfo {
    /// The index of the entry in the log.
    pub index: u64,
    /// The term of the leader that proposed the entry.
    pub term: u64,
    /// The chain's position after the entry.
    pub hash: B256,
    /// Unix milliseconds at the leader when it proposed the entry.
    pub created_at_ms: u64,
}

/// Gas that executes within some milliseconds, which is too short to block other tasks of the thread.
pub const SHORT_GAS: u64 = 1_000_000;
/// The time that a block costs besides its transactions, expressed as gas.
const GAS_PER_BLOCK: u64 = 50_000;

/// Facts of more bytes take some milliseconds.
const LONG_FACTS_BYTES: usize = 1 << 20;

impl Body {
    /// Returns whether applying the body may take more than some milliseconds.
    pub fn is_long(&self) -> bool {
        match self {
            Self::Blocks(blocks) => is_long(blocks.iter().map(|block| block.header.gas_used)),
            Self::Import(_)
            | Self::Reorg { .. }
            | Self::Rewind { .. }
            | Self::Load(_)
            | Self::Fork(_)
            | Self::Start(_)
            | Self::Replay => true,
            Self::Cheat(cheat) => cheat.needs_history() || matches!(cheat, Cheat::Revert { .. }),
            Self::Facts(facts) => facts.size() > LONG_FACTS_BYTES,
            Self::Admit(_) | Self::KvPut { .. } | Self::Token(_) | Self::EmptyBlocks { .. } => {
                false
            }
        }
    }

    /// Returns whether the chain after the entry holds the entry's place in the log, which is known only when the entry
    /// is committed.
    pub fn keeps_position(&self) -> bool {
        matches!(self, Self::KvPut { .. })
    }
}

/// Returns whether executing this much gas takes more than some milliseconds.
fn is_long(gas_used: impl Iterator<Item = u64>) -> bool {
    let gas = gas_used.fold(0_u64, |sum, gas| {
        sum.saturating_add(gas).saturating_add(GAS_PER_BLOCK)
    });
    gas > SHORT_GAS
}

/// The change that an entry makes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Body {
    /// Blocks, each built on the one before.
    Blocks(Vec<ProposedBlock>),
    /// Imported blocks, each following the one before.
    Import(Vec<Arc<ImportedBlock>>),
    /// Transactions for the pool, if no block follows at once.
    Admit(Vec<Arc<SignedTransaction>>),
    /// A cheat.
    Cheat(Cheat),
    /// A value that is stored under a key.
    KvPut {
        /// The key.
        key: String,
        /// The value.
        value: String,
    },
    /// `anvil_reorg` of release 9bdc5ad: as [`Body::Rewind`], without the cheats since the block that stays.
    Reorg {
        /// The number of blocks to remove.
        depth: u64,
        /// The new blocks, each built on the one before.
        blocks: Vec<ProposedBlock>,
    },
    /// A part of a dump.
    Load(Arc<LoadPart>),
    /// A fork of an upstream network, in place of the whole chain.
    Fork(Arc<ForkBase>),
    /// Values at the block from which the chain forks.
    Facts(Arc<Facts>),
    /// The beginning of the upstream network's block after the one from which the chain forks.
    Replay,
    /// Removes the newest blocks, and adds those of another branch, if there is one.
    Rewind {
        /// The number of blocks to remove.
        depth: u64,
        /// The new blocks, each built on the one before.
        blocks: Vec<ProposedBlock>,
    },
    /// A step of a member's start.
    Start(Arc<StartStep>),
    /// Creates or revokes a token.
    Token(TokenChange),
    /// A range of empty blocks, which are not executed.
    EmptyBlocks {
        /// The number of blocks.
        count: u64,
        /// Seconds before each of them.
        interval_seconds: u64,
    },
}
