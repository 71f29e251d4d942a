//! Builds a [`ForkBase`] from the upstream node's responses and the user's settings.
//!
//! *Invariants.* A header has all fields of the fork's hardfork before anything runs on it, even if the network omits
//! some. A transaction is encoded and decoded once, so the member that fetched it holds the same value as all others.

use super::{RulesSource, network::UpstreamBlock};
use crate::{
    block::{ImportedBlock, beacon_slot},
    command::origin::Origin,
    command::{ForkBase, LiveNetwork},
    facts::Facts,
    l2::{DEPOSIT_TYPE, Deposit, Details, Family, FamilyName},
    spec::Hardfork,
    state::AccountInfo,
    transaction::{Envelope, SignedTransaction},
};
use alloy::{
    consensus::{Header, constants::EMPTY_WITHDRAWALS},
    eips::{
        eip4895::Withdrawals, eip7685::EMPTY_REQUESTS_HASH, eip7928::EMPTY_BLOCK_ACCESS_LIST_HASH,
    },
    primitives::{Address, B64, B256, Bytes, KECCAK256_EMPTY, U64, U256, keccak256},
};
use op_alloy_consensus::{POST_EXEC_TX_TYPE_ID, PostExecPayload};
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

/// The gas limit of blocks where the network has none.
const GAS_LIMIT: u64 = 30_000_000;
/// The type of the transaction with which each block of Arbitrum begins. It sets L1's number, which is emulated.
const ARBITRUM_INTERNAL_TYPE: u8 = 0x6a;

/// The settings of a fork; `None`: the network's.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ForkChoices {
    /// The chain id. Without one, the caller replaces the network's unless it is to be kept.
    pub chain_id: Option<u64>,
    /// Whether a fork without a named chain id has its network's.
    pub keeps_chain_id: bool,
    /// The result of `net_version`.
    pub network_id: Option<u64>,
    /// The hardfork.
    pub hardfork: Option<Hardfork>,
    /// The kind of network.
    pub family: Option<FamilyName>,
    /// The gas limit of blocks.
    pub gas_limit: Option<u64>,
    /// The base fee of the first block, wei.
    pub base_fee: Option<u64>,
    /// Whether dev accounts keep the delegations that they have on the network.
    pub keeps_delegations: bool,
    /// The warning about settings that a fork does not apply.
    pub unapplied: Option<String>,
}

impl ForkChoices {
    /// Returns the chain id that the user has chosen for a fork of a network, if any.
    pub fn chain_id_for(&self, network: u64) -> Option<u64> {
        self.chain_id.or(self.keeps_chain_id.then_some(network))
    }

    /// Returns a warning about the settings that `base` lacks, because it comes from a file or an earlier start.
    pub fn unmet_by(&self, base: &ForkBase) -> Option<String> {
        fn differs<T: Copy + PartialEq>(chosen: Option<T>, own: Option<T>) -> bool {
            chosen.is_some() && chosen != own
        }
        let network = base.network.as_deref();
        let kind = |family: Family| std::mem::discriminant(&family);
        #[rustfmt::skip]
        let flags = [
            (differs(self.chain_id, Some(base.chain_id)), "`--chain-id`"),
            (self.chain_id.is_none() && differs(self.chain_id_for(base.network_chain_id()), Some(base.chain_id)), "`--fork-keep-chain-id`"),
            (differs(self.network_id, network.and_then(|network| network.network_id)), "`--network-id`"),
            (differs(self.hardfork, Some(base.hardfork)), "`--hardfork`"),
            (differs(self.family.map(|name| kind(name.into())), Some(kind(base.family()))), "`--network`"),
            (differs(self.gas_limit, Some(base.gas_limit)), "`--gas-limit`"),
            (differs(self.base_fee, network.and_then(|network| network.base_fee)), "`--base-fee`"),
        ];
        let names: Vec<&str> = flags
            .iter()
            .filter(|flag| flag.0)
            .map(|flag| flag.1)
            .collect();
        (!names.is_empty()).then(|| {
            format!("the fork began without these settings, and `anvil_reset` with `forking` applies them: {}", names.join(", "))
        })
    }
}

/// The responses of an upstream node.
#[derive(Clone, Copy, Debug)]
pub struct LiveAnswers<'a> {
    /// Its chain id.
    pub chain_id: u64,
    /// The block of the fork with the hashes of its transactions, as JSON.
    pub block: &'a str,
    /// The response to `eth_config`, or `null`.
    pub config: &'a Value,
    /// The next block with its transactions, and the last one that the fork executes.
    pub next: Option<(&'a Value, B256)>,
}

/// A response from which no fork can begin.
#[derive(Debug, thiserror::Error)]
pub enum LiveError {
    /// A block is malformed.
    #[error("a block has another form: {0}")]
    Block(#[from] serde_json::Error),
    /// A transaction cannot be executed.
    #[error("transaction {hash} of type {kind:#x} cannot be replayed here: {reason}")]
    Transaction {
        /// Its hash.
        hash: B256,
        /// Its type.
        kind: u8,
        /// The reason.
        reason: String,
    },
}

impl ForkBase {
    /// Returns the start of a fork, without facts.
    pub fn of_live(responses: LiveAnswers<'_>, choices: &ForkChoices) -> Result<Self, LiveError> {
        let json: Value = serde_json::from_str(responses.block)?;
        let (hash, header) = (B256::deserialize(&json["hash"])?, read_header(&json)?);
        let block = UpstreamBlock {
            chain_id: responses.chain_id,
            header: &header,
            json: &json,
        };
        let mut family = block.family(choices.family);
        let (hardfork, source) = match choices.hardfork {
            Some(named) => (named, RulesSource::Flag),
            None => block.hardfork(family, responses.config),
        };
        if let (Family::Optimism(rules), Some(named)) = (&mut family, choices.base_fee) {
            rules.min_base_fee = rules.min_base_fee.min(named);
        }
        let warnings = [block.warning(family, source), choices.unapplied.clone()];
        let mut network = LiveNetwork {
            chain_id: responses.chain_id,
            family,
            source,
            warnings: warnings.into_iter().flatten().collect(),
            network_id: choices.network_id,
            base_fee: choices.base_fee,
            aliases: Vec::new(),
        };
        let replay = responses.next.map(|next| network.replayed(next, hardfork));
        let details = Details::of_upstream(family, responses.chain_id, &header);
        let mut header = completed(header, hardfork, &network);
        header.base_fee_per_gas = header
            .base_fee_per_gas
            .map(|fee| choices.base_fee.unwrap_or(fee));
        let own_limit = Some(header.gas_limit).filter(|limit| *limit > 0);
        let origin = Origin {
            block: responses.block.into(),
            details,
        };
        Ok(Self {
            hash,
            chain_id: choices.chain_id.unwrap_or(responses.chain_id),
            hardfork,
            gas_limit: choices.gas_limit.or(own_limit).unwrap_or(GAS_LIMIT),
            facts: Arc::new(Facts {
                block: hash,
                ..Facts::default()
            }),
            shown: origin.into_shown(),
            keeps_delegations: choices.keeps_delegations,
            replay: replay.transpose()?.map(Arc::new),
            network: Some(Arc::new(network)),
            header,
        })
    }

    /// Adds first facts. A mock of the network may lack the family's predeploy, which is then added.
    pub fn add_first_facts(&mut self, mut read: Facts) {
        if let Some((address, code)) = self.family().predeploy()
            && let Some((_, info)) = read
                .accounts
                .iter_mut()
                .find(|account| account.0 == address)
            && info.is_none_or(|info| info.code_hash == KECCAK256_EMPTY)
        {
            *info = Some(AccountInfo {
                code_hash: keccak256(&code),
                ..info.unwrap_or_default()
            });
            read.codes.push(code);
        }
        let mut origin = Origin::read(self);
        if let Some(Details::Arbitrum(fees)) = &mut origin.details {
            fees.read_floor(&read);
            fees.add_gas_info(&mut read);
            self.shown = origin.into_shown();
        }
        Arc::make_mut(&mut self.facts).extend(read);
    }
}

impl LiveNetwork {
    /// Reads a block up to a transaction. Those of types that are not emulated are left out, with a warning.
    fn replayed(
        &mut self,
        (json, last): (&Value, B256),
        hardfork: Hardfork,
    ) -> Result<ImportedBlock, LiveError> {
        let header = read_header(json)?;
        let block = UpstreamBlock {
            chain_id: self.chain_id,
            header: &header,
            json,
        };
        if let (Family::Arbitrum(rules), Family::Arbitrum(next)) =
            (&mut self.family, block.family(Some(FamilyName::Arbitrum)))
        {
            rules.next_l1_number = Some(next.l1_number);
        }
        let (mut transactions, mut skipped) = (Vec::new(), 0);
        for json in json["transactions"].as_array().into_iter().flatten() {
            let hash = B256::deserialize(&json["hash"])?;
            let kind = U64::deserialize(&json["type"]).map_or(0, |kind| kind.saturating_to());
            let refused = |reason| LiveError::Transaction { hash, kind, reason };
            if kind <= 4 || (kind == DEPOSIT_TYPE && self.family.has_deposits()) {
                let transaction = read_transaction(json, kind).map_err(refused)?;
                if *transaction.hash() != hash {
                    self.aliases.push((hash, *transaction.hash()));
                }
                transactions.push(Arc::new(transaction));
            } else if kind != ARBITRUM_INTERNAL_TYPE {
                if hash == last {
                    return Err(refused(
                        "this type is not emulated; fork at its block".to_owned(),
                    ));
                }
                skipped += 1;
            }
            if hash == last {
                break;
            }
        }
        if skipped > 0 {
            self.warnings.push(format!(
                "{skipped} of the transactions before {last} have types that are not emulated, and were left out: the state lacks their changes"
            ));
        }
        let refunded = refunded(json, transactions.len() + skipped);
        if refunded > 0 {
            self.warnings.push(format!(
                "{refunded} of the transactions up to {last} got a gas refund from the sequencer (`opGasRefund`), which is not emulated: they pay for more gas here"
            ));
        }
        let has_slot = header.slot_number.is_some();
        let mut header = completed(header, hardfork, self);
        // Without a beacon chain the slot follows from the parent's, when the block is executed.
        header.slot_number = header.slot_number.filter(|slot| has_slot || *slot > 0);
        // No block of a fork has the root zero; see `Chain::beacon_root`.
        if header.parent_beacon_block_root == Some(B256::ZERO) {
            header.parent_beacon_block_root = Some(keccak256(header.parent_hash));
        }
        Ok(ImportedBlock {
            withdrawals: header.withdrawals_root.map(|_| Withdrawals::default()),
            ommers: Vec::new(),
            transactions,
            header,
        })
    }
}

/// Counts the refunds that a block's post-execution transaction (Lagoon) gives to its first `count` transactions.
fn refunded(block: &Value, count: usize) -> usize {
    let last = block["transactions"].as_array().and_then(|all| all.last());
    let post_exec = last.filter(|last| {
        U64::deserialize(&last["type"]).is_ok_and(|kind| kind == U64::from(POST_EXEC_TX_TYPE_ID))
    });
    let input = post_exec.and_then(|json| Bytes::deserialize(&json["input"]).ok());
    let payload = input.and_then(|input| PostExecPayload::from_rlp_bytes(&input).ok());
    let refunds = payload
        .into_iter()
        .flat_map(|payload| payload.gas_refund_entries);
    refunds.filter(|refund| refund.index < count as u64).count()
}

fn read_transaction(json: &Value, kind: u8) -> Result<SignedTransaction, String> {
    let text = |error: serde_json::Error| error.to_string();
    let transaction = if kind == DEPOSIT_TYPE {
        let mut fields = json.as_object().cloned().unwrap_or_default();
        fields.retain(|_, value| !value.is_null());
        // op-geth writes a boolean, and op-alloy reads a quantity.
        if let Some(Value::Bool(is_system)) = fields.get("isSystemTx") {
            fields["isSystemTx"] = json!(U64::from(*is_system));
        }
        let deposit = serde_json::from_value::<Deposit>(fields.into()).map_err(text)?;
        SignedTransaction::of_deposit(
            &deposit,
            U64::deserialize(&json["nonce"]).map_or(0, |nonce| nonce.to()),
        )
    } else {
        SignedTransaction {
            envelope: Envelope::deserialize(json).map_err(text)?,
            sender: Address::deserialize(&json["from"]).map_err(text)?,
            sidecar: None,
        }
    };
    SignedTransaction::from_bytes(&transaction.to_bytes()).map_err(|error| error.to_string())
}

/// Reads a header. Fields that a network lacks are empty: those of proof of work on a chain of authorities, for
/// example.
fn read_header(json: &Value) -> Result<Header, serde_json::Error> {
    let mut fields = json!(Header::default());
    for name in ["number", "timestamp"] {
        U64::deserialize(&json[name])?;
    }
    for (name, value) in json.as_object().into_iter().flatten() {
        if !value.is_null() && name != "transactions" {
            fields[name] = value.clone();
        }
    }
    // Some networks write it as a quantity.
    let nonce = U64::deserialize(&json["nonce"]).unwrap_or_default();
    fields["nonce"] = json!(B64::from(nonce));
    serde_json::from_value(fields)
}

/// Adds the fields that the hardfork requires. RLP identifies optional fields by position, so there must be no gap
/// before the last one: Avalanche has fields of Cancun without those of Shanghai.
fn completed(mut header: Header, hardfork: Hardfork, network: &LiveNetwork) -> Header {
    fn fill<T>(field: &mut Option<T>, empty: T, is_active: bool, is_followed: &mut bool) {
        if is_active || *is_followed {
            field.get_or_insert(empty);
        }
        *is_followed |= field.is_some();
    }
    let (from, later) = (|fork| hardfork >= fork, &mut false);
    let (amsterdam, cancun) = (from(Hardfork::Amsterdam), from(Hardfork::Cancun));
    let slot = beacon_slot(network.chain_id, header.timestamp).unwrap_or(0);
    fill(&mut header.slot_number, slot, amsterdam, later);
    fill(
        &mut header.block_access_list_hash,
        EMPTY_BLOCK_ACCESS_LIST_HASH,
        amsterdam,
        later,
    );
    fill(
        &mut header.requests_hash,
        EMPTY_REQUESTS_HASH,
        from(Hardfork::Prague),
        later,
    );
    fill(
        &mut header.parent_beacon_block_root,
        B256::ZERO,
        cancun,
        later,
    );
    fill(&mut header.excess_blob_gas, 0, cancun, later);
    fill(&mut header.blob_gas_used, 0, cancun, later);
    fill(
        &mut header.withdrawals_root,
        EMPTY_WITHDRAWALS,
        from(Hardfork::Shanghai),
        later,
    );
    fill(
        &mut header.base_fee_per_gas,
        0,
        from(Hardfork::London),
        later,
    );
    // A block with a difficulty counts as one before the merge. Contracts read the same value as PREVRANDAO.
    if from(Hardfork::Paris) && !header.difficulty.is_zero() {
        header.mix_hash = std::mem::replace(&mut header.difficulty, U256::ZERO).into();
    }
    // From Jovian on, `blobGasUsed` is the DA footprint, and the base fee follows the larger of it and `gasUsed`.
    if let (Family::Optimism(_), Some(data_gas)) = (network.family, &mut header.blob_gas_used) {
        header.gas_used = header.gas_used.max(std::mem::take(data_gas));
    }
    header
}
