//! Generates a random transaction with the state that it needs.

use super::{
    client::{quantity, with},
    program::{Dice, Reading, SLOTS, Writer},
};
use alloy::{
    consensus::{BlobTransactionSidecar, BlobTransactionSidecarVariant},
    eips::{eip4844::Blob, eip7702::Authorization},
    primitives::{Address, B256, Bytes, U256},
    signers::{SignerSync as _, local::PrivateKeySigner},
};
use praline_chain::{
    accounts::DevAccount,
    spec::{ChainSpec, Hardfork},
    transaction::completed_sidecar,
};
use serde_json::{Value, json};
use std::sync::OnceLock;

/// The contracts that get new code in each case. Their storage is kept, and each may call those after it.
pub(super) const CONTRACTS: [Address; 3] = [
    Address::repeat_byte(0xc1),
    Address::repeat_byte(0xc2),
    Address::repeat_byte(0xc3),
];

/// The gas limit of [`Case::pooled`].
pub(super) const POOLED_GAS: u64 = 210_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Call,
    Creation,
    Transfer,
    Authorization,
    Blob,
}

/// The kinds of transactions generated per seed. A kind that the chain does not support becomes a plain call.
pub(super) const KINDS: [Kind; 7] = [
    Kind::Creation,
    Kind::Call,
    Kind::Authorization,
    Kind::Transfer,
    Kind::Call,
    Kind::Blob,
    Kind::Creation,
];

#[derive(derive_more::Debug)]
pub(super) struct Case {
    /// The transaction without gas and blobs.
    #[debug("{request}")]
    pub(super) request: Value,
    /// The fields with the blobs, which only a sent transaction needs.
    #[debug(skip)]
    pub(super) sidecar: Value,
    /// The account changes applied before the predictions, in the format of overrides.
    #[debug("{prepared}")]
    pub(super) prepared: Value,
    /// The changes that are passed to the predictions as overrides, and applied to the chain afterwards.
    #[debug("{overrides}")]
    pub(super) overrides: Value,
    /// A transaction of the same sender that waits in the pool, and comes first.
    pub(super) pooled: Option<Value>,
    /// A new beneficiary of blocks.
    pub(super) coinbase: Option<Address>,
    /// Whether the request names its fees.
    pub(super) is_priced: bool,
    pub(super) readings: Vec<Reading>,
}

impl Case {
    /// Draws a case for `sender`, whose next nonce is `nonce`.
    pub(super) fn draw(
        dice: &mut Dice,
        kind: Kind,
        spec: &ChainSpec,
        sender: &DevAccount,
        nonce: u64,
    ) -> Self {
        let hardfork = spec.genesis_rules().fork;
        let mut case = Self {
            request: json!({"from": sender.address, "value": quantity(dice.below(3))}),
            sidecar: json!({}),
            prepared: json!({}),
            overrides: json!({}),
            pooled: None,
            coinbase: dice.one_in(4).then(|| dice.address()),
            is_priced: dice.one_in(2),
            readings: Vec::new(),
        };
        case.draw_contracts(dice, hardfork);
        let nonce = case.draw_sender(dice, sender.address, nonce);
        case.request["to"] = json!(CONTRACTS[0]);
        let data = vec![dice.pick(&[0, 7]); dice.pick(&[0, 4, 68, 3_000])];
        case.request["data"] = json!(Bytes::from(data));
        match kind {
            Kind::Creation => {
                case.request["to"] = Value::Null;
                case.request["data"] = json!(case.writer(dice, hardfork, &CONTRACTS).init_code());
                if dice.one_in(5) {
                    case.change(
                        dice,
                        sender.address.create(nonce),
                        json!({"balance": "0x1"}),
                    );
                }
            }
            Kind::Transfer => {
                let recipients = [dice.address(), dice.address(), sender.address];
                case.request["to"] = json!(dice.pick(&recipients));
                case.request["data"] = json!("0x");
            }
            Kind::Authorization if hardfork >= Hardfork::Prague => {
                case.draw_authorizations(dice, sender, nonce);
            }
            Kind::Blob if hardfork >= Hardfork::Cancun && spec.forks.family.is_ethereum() => {
                case.add_blob(hardfork);
            }
            _ => {}
        }
        if dice.one_in(3) {
            let keys = [B256::ZERO, dice.word()];
            let list = [dice.pick(&CONTRACTS), dice.address()];
            let list = list.map(|address| json!({"address": address, "storageKeys": keys}));
            case.request["accessList"] = json!(list);
        }
        if case.is_priced {
            let fees = if hardfork < Hardfork::London || dice.one_in(2) {
                json!({"gasPrice": quantity(3_000_000_000)})
            } else {
                json!({"maxFeePerGas": quantity(5_000_000_000), "maxPriorityFeePerGas": "0x7"})
            };
            case.request = with(&case.request, &fees);
        }
        case
    }

    pub(super) fn reads(&self, reading: Reading) -> bool {
        self.readings.contains(&reading)
    }

    fn writer<'a>(
        &'a mut self,
        dice: &'a mut Dice,
        hardfork: Hardfork,
        callees: &'a [Address],
    ) -> Writer<'a> {
        Writer {
            dice,
            hardfork,
            callees,
            readings: &mut self.readings,
            code: Vec::new(),
        }
    }

    /// Changes an account by cheats, or by an override.
    fn change(&mut self, dice: &mut Dice, address: Address, account: Value) {
        let changes = if dice.one_in(3) {
            &mut self.overrides
        } else {
            &mut self.prepared
        };
        changes[address.to_string()] = account;
    }

    fn draw_contracts(&mut self, dice: &mut Dice, hardfork: Hardfork) {
        for (index, address) in CONTRACTS.into_iter().enumerate() {
            let callees = &CONTRACTS[index + 1..];
            let code = self.writer(dice, hardfork, callees).runtime_code();
            let mut account = json!({"code": code, "balance": "0x10"});
            if dice.one_in(3) {
                let [slot, value] =
                    [SLOTS, 3].map(|bound| B256::from(U256::from(dice.below(bound))));
                account[dice.pick(&["state", "stateDiff"])] = json!({slot.to_string(): value});
            }
            self.change(dice, address, account);
        }
    }

    /// Sets the sender's nonce and balance, and returns the transaction's nonce.
    fn draw_sender(&mut self, dice: &mut Dice, sender: Address, nonce: u64) -> u64 {
        let mut nonce = nonce + dice.pick(&[0, 0, 0, 1, 127, 1 << 40]);
        let account = json!({"nonce": quantity(nonce), "balance": U256::ONE << 80});
        if dice.one_in(5) {
            // The pooled transaction runs before the overrides, so these must not concern its sender.
            self.prepared[sender.to_string()] = account;
            self.pooled = Some(json!({
                "from": sender, "to": dice.address(), "value": "0x1", "gas": quantity(POOLED_GAS),
                "gasPrice": quantity(4_000_000_000),
            }));
            nonce += 1;
        } else {
            self.change(dice, sender, account);
        }
        if dice.one_in(2) {
            self.request["nonce"] = quantity(nonce);
        }
        nonce
    }

    /// Delegates the sender or new accounts to the contract that calls no other one. Some nonces are wrong.
    fn draw_authorizations(&mut self, dice: &mut Dice, sender: &DevAccount, nonce: u64) {
        let mut list = Vec::new();
        for _ in 0..=dice.below(2) {
            let authorities = [(sender.key, nonce + 1), (dice.word(), 0)];
            let (key, nonce) = dice.pick(&authorities);
            let nonce = nonce + u64::from(dice.one_in(5));
            let (authority, authorization) = authorize(key, nonce, CONTRACTS[2]);
            if dice.one_in(2) {
                self.request["to"] = json!(authority);
            }
            list.push(authorization);
        }
        self.request["authorizationList"] = json!(list);
    }

    fn add_blob(&mut self, hardfork: Hardfork) {
        let (hashes, sidecar) = blob(hardfork >= Hardfork::Osaka);
        self.request["blobVersionedHashes"] = hashes.clone();
        self.sidecar = sidecar.clone();
        if self.is_priced {
            self.request["maxFeePerBlobGas"] = quantity(1_000_000_000);
        }
    }
}

/// Returns the authority and the signed authorization of a delegation (EIP-7702).
pub(super) fn authorize(key: B256, nonce: u64, address: Address) -> (Address, Value) {
    let signer = PrivateKeySigner::from_bytes(&key).unwrap();
    let authorization = Authorization {
        chain_id: U256::ZERO,
        address,
        nonce,
    };
    let signature = signer.sign_hash_sync(&authorization.signature_hash());
    let authorization = authorization.into_signed(signature.unwrap());
    (signer.address(), json!(authorization))
}

/// Returns the versioned hashes of one blob, and the fields that carry it. Its proofs are computed once.
pub(super) fn blob(has_cells: bool) -> &'static (Value, Value) {
    static BLOBS: [OnceLock<(Value, Value)>; 2] = [OnceLock::new(), OnceLock::new()];
    BLOBS[usize::from(has_cells)].get_or_init(|| {
        let mut blobs = vec![Blob::ZERO];
        blobs[0][31] = 7;
        let bare = BlobTransactionSidecar::new(blobs, Vec::new(), Vec::new());
        let bare = BlobTransactionSidecarVariant::Eip4844(bare);
        let sidecar = completed_sidecar(bare, has_cells).unwrap();
        let proofs = match &sidecar {
            BlobTransactionSidecarVariant::Eip4844(sidecar) => &sidecar.proofs,
            BlobTransactionSidecarVariant::Eip7594(sidecar) => &sidecar.cell_proofs,
        };
        let hashes: Vec<B256> = sidecar.versioned_hashes().collect();
        let blob = Bytes::copy_from_slice(sidecar.blobs()[0].as_slice());
        let fields =
            json!({"blobs": [blob], "commitments": sidecar.commitments(), "proofs": proofs});
        (json!(hashes), fields)
    })
}
