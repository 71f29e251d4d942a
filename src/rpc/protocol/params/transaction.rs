//! Reads transaction requests and the overrides of calls.

use super::{Argument, Budget, Fields, Input, Number, Word};
use crate::protocol::limits::Limits;
use alloy::{
    consensus::{
        BlobTransactionSidecar, BlobTransactionSidecarEip7594, BlobTransactionSidecarVariant,
    },
    eips::{
        eip2930::{AccessList, AccessListItem},
        eip4844::{BYTES_PER_BLOB, Blob, Bytes48},
        eip7594::CELLS_PER_EXT_BLOB,
        eip7702::{Authorization, SignedAuthorization},
    },
    primitives::{Address, B256, Bytes, TxKind, U256, map::B256HashMap},
    rpc::types::{
        BlockOverrides, TransactionInput, TransactionRequest,
        state::{AccountOverride, StateOverride},
    },
};
use std::collections::BTreeMap;

/// The request of a call. Blobs are not read, because they have no effect, as in geth.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct CallRequest(pub(crate) TransactionRequest);

impl Argument for CallRequest {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let request = without_blobs(&Fields::parse(json)?)?;
        Ok(Self(request))
    }
}

impl Argument for TransactionRequest {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        Ok(Self {
            sidecar: sidecar(&fields)?,
            ..without_blobs(&fields)?
        })
    }
}

fn without_blobs(fields: &Fields<'_>) -> Result<TransactionRequest, String> {
    let input: Option<Bytes> = fields.get(&["input"])?;
    let data: Option<Bytes> = fields.get(&["data"])?;
    if let (Some(input), Some(data)) = (&input, &data)
        && input != data
    {
        return Err(r#"both "data" and "input" are set and not equal, use "input""#.to_owned());
    }
    let gas_price: Option<u128> = fields.get(&["gasPrice"])?;
    let max_fee_per_gas = fields.get(&["maxFeePerGas"])?;
    Ok(TransactionRequest {
        from: fields.get(&["from"])?,
        to: recipient(fields)?,
        // A filled or pending transaction repeats its fee cap there, and clients send it back.
        gas_price: gas_price.filter(|price| Some(*price) != max_fee_per_gas),
        max_fee_per_gas,
        max_priority_fee_per_gas: fields.get(&["maxPriorityFeePerGas"])?,
        max_fee_per_blob_gas: fields.get(&["maxFeePerBlobGas"])?,
        gas: fields.get(fields.budget.conventions.gas_keys)?,
        value: fields.get(&["value"])?,
        input: TransactionInput {
            input: input.or(data),
            data: None,
        },
        nonce: fields.get(&["nonce"])?,
        chain_id: fields.get(&["chainId"])?,
        access_list: fields.get(&["accessList"])?,
        transaction_type: fields.get(&["type"])?,
        blob_versioned_hashes: fields.get(&["blobVersionedHashes"])?,
        sidecar: None,
        authorization_list: fields.get(&["authorizationList"])?,
    })
}

/// Reads the recipient. A missing, `null` or empty one creates a contract.
fn recipient(fields: &Fields<'_>) -> Result<Option<TxKind>, String> {
    match fields.raw(&["to"]) {
        None => Ok(None),
        Some(r#""""# | r#""0x""#) => Ok(Some(TxKind::Create)),
        Some(_) => Ok(fields.get(&["to"])?.map(TxKind::Call)),
    }
}

impl Argument for AccessListItem {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let keys: Option<Vec<Word>> = fields.get(&["storageKeys"])?;
        Ok(Self {
            address: fields.need("address")?,
            storage_keys: keys
                .unwrap_or_default()
                .into_iter()
                .map(|word| word.0)
                .collect(),
        })
    }
}

impl Argument for AccessList {
    fn read(json: Input<'_>) -> Result<Self, String> {
        Vec::read(json).map(Self)
    }
}

impl Argument for SignedAuthorization {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let authorization = Authorization {
            chain_id: fields.need("chainId")?,
            address: fields.need("address")?,
            nonce: fields.need("nonce")?,
        };
        let parity: Option<u8> = fields.get(&["yParity"])?;
        let parity = if let Some(parity) = parity {
            parity
        } else {
            let v: U256 = fields.need("v")?;
            u8::from(v == U256::ONE || v == U256::from(28))
        };
        Ok(Self::new_unchecked(
            authorization,
            parity,
            fields.need("r")?,
            fields.need("s")?,
        ))
    }
}

impl Argument for Bytes48 {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let bytes = Bytes::read(json)?;
        Self::try_from(bytes.as_ref()).map_err(|_| format!("{} bytes, want 48", bytes.len()))
    }
}

/// Reads blobs with optional commitments and proofs. Missing ones take long to compute, so they are added before the
/// transaction is sent ([`praline_chain::transaction::completed_sidecar`]).
fn sidecar(fields: &Fields<'_>) -> Result<Option<BlobTransactionSidecarVariant>, String> {
    let Some(blobs) = fields.get::<Vec<Bytes>>(&["blobs"])? else {
        return Ok(None);
    };
    fields
        .budget
        .limit(Limits::blobs)
        .check(blobs.len(), "blobs")?;
    let blobs = whole_blobs(&blobs)?;
    let commitments: Vec<Bytes48> = fields.get(&["commitments"])?.unwrap_or_default();
    let proofs: Vec<Bytes48> = fields.get(&["cellProofs", "proofs"])?.unwrap_or_default();
    if !commitments.is_empty() && commitments.len() != blobs.len() {
        return Err(format!(
            "commitments: {} given for {} blobs",
            commitments.len(),
            blobs.len()
        ));
    }
    if proofs.is_empty() || proofs.len() == blobs.len() {
        Ok(Some(BlobTransactionSidecarVariant::Eip4844(
            BlobTransactionSidecar::new(blobs, commitments, proofs),
        )))
    } else if proofs.len() == blobs.len() * CELLS_PER_EXT_BLOB {
        Ok(Some(BlobTransactionSidecarVariant::Eip7594(
            BlobTransactionSidecarEip7594::new(blobs, commitments, proofs),
        )))
    } else {
        Err(format!(
            "proofs: {} given for {} blobs, want one or {CELLS_PER_EXT_BLOB} each",
            proofs.len(),
            blobs.len()
        ))
    }
}

/// Checks the length of blobs. They are copied directly to the heap, because passing a blob by value could overflow the
/// stack.
fn whole_blobs(given: &[Bytes]) -> Result<Vec<Blob>, String> {
    if let Some(index) = given.iter().position(|blob| blob.len() != BYTES_PER_BLOB) {
        return Err(format!(
            "blobs: element {index} has {} bytes, want {BYTES_PER_BLOB}",
            given[index].len()
        ));
    }
    let mut blobs = vec![Blob::ZERO; given.len()];
    for (blob, bytes) in blobs.iter_mut().zip(given) {
        blob.copy_from_slice(bytes);
    }
    Ok(blobs)
}

/// Reads the state overrides of `eth_call`: accounts by address (geth's form).
impl Argument for StateOverride {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let accounts = fields.iter().map(|(name, account)| {
            let address = Address::read_key(name, json.budget)?;
            let account = AccountOverride::read(account);
            Ok((
                address,
                account.map_err(|problem| format!("{name}: {problem}"))?,
            ))
        });
        let overrides = accounts.collect::<Result<Self, String>>()?;
        check_slots([&overrides], json.budget)?;
        Ok(overrides)
    }
}

/// Refuses overrides with too many slots.
pub(super) fn check_slots<'a>(
    overrides: impl IntoIterator<Item = &'a StateOverride>,
    budget: &Budget<'_>,
) -> Result<(), String> {
    let accounts = overrides.into_iter().flat_map(|accounts| accounts.values());
    let maps = accounts.flat_map(|account| [&account.state, &account.state_diff]);
    let slots: usize = maps.flatten().map(B256HashMap::len).sum();
    Ok(budget
        .limit(Limits::overridden_slots)
        .check(slots, "overridden storage slots")?)
}

impl Argument for AccountOverride {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        Ok(Self {
            balance: fields.get(&["balance"])?,
            nonce: fields.get(&["nonce"])?,
            code: fields.get(&["code"])?,
            state: fields.get(&["state"])?,
            state_diff: fields.get(&["stateDiff"])?,
            move_precompile_to: fields.get(&["movePrecompileToAddress"])?,
        })
    }
}

/// Reads storage: values by slot.
impl Argument for B256HashMap<B256> {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let slots = fields
            .iter()
            .map(|(slot, value)| Ok((Word::read_key(slot, json.budget)?.0, Word::read(value)?.0)));
        slots.collect()
    }
}

/// Reads the block overrides of `eth_call` (geth's form, and the names of execution-apis).
impl Argument for BlockOverrides {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let random: Option<Word> = fields.get(&["prevRandao", "random"])?;
        Ok(Self {
            number: fields.get(&["number"])?,
            difficulty: fields.get(&["difficulty"])?,
            time: fields.get(&["time", "timestamp"])?,
            gas_limit: fields.get(&["gasLimit"])?,
            coinbase: fields.get(&["feeRecipient", "coinbase"])?,
            random: random.map(|word| word.0),
            base_fee: fields.get(&["baseFeePerGas", "baseFee"])?,
            blob_base_fee: fields.get(&["blobBaseFee"])?,
            block_hash: fields.get(&["blockHash"])?,
            ..Self::default()
        })
    }
}

/// Reads block hashes by number.
impl Argument for BTreeMap<u64, B256> {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let hashes = fields.iter().map(|(number, hash)| {
            Ok((Number::read_key(number, json.budget)?.0, B256::read(hash)?))
        });
        hashes.collect()
    }
}
