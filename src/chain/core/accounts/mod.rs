//! Dev accounts: keys that every node has, and signatures with them.
//!
//! *Invariants.* Signatures are deterministic (RFC 6979), so every node produces the same bytes. The module has no
//! randomness: callers pass in the entropy of a new mnemonic.

mod anvil_seed;
mod ganache_seed;
#[cfg(test)]
mod tests;

use super::transaction::{Envelope, SignedTransaction};
use alloy::{
    consensus::{
        BlobTransactionSidecarVariant, EthereumTypedTransaction, SignableTransaction as _,
        TxEip4844, TxEip4844Variant, TypedTransaction, crypto::secp256k1,
    },
    dyn_abi::TypedData,
    primitives::{Address, B256, Signature, U256, eip191_hash_message},
    signers::local::{
        LocalSignerError, MnemonicBuilder, PrivateKeySigner,
        coins_bip39::{English, Entropy, Mnemonic, Wordlist as _},
    },
};
use coins_bip32::xkeys::{Parent as _, XPriv};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The mnemonic of the well-known dev accounts of Hardhat and anvil.
pub const DEFAULT_MNEMONIC: &str = "test test test test test test test test test test test junk";
/// The phrase of `ganache --deterministic`.
pub const GANACHE_MNEMONIC: &str =
    "myth like bonus scare over problem client lizard pioneer submit female collect";
/// The derivation path of a mnemonic's accounts, to which 0, 1, … is appended (BIP-44, coin type 60).
pub const DEFAULT_PATH: &str = "m/44'/60'/0'/0/";
/// The largest number of accounts from one mnemonic. Each takes some 100 µs at the start of every node.
pub const MAX_ACCOUNTS: usize = 100_000;
/// The largest number of characters in an error that repeats a client's input.
const MAX_MESSAGE_CHARS: usize = 500;

/// A key, mnemonic or message that cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum AccountError {
    /// A word of the mnemonic is unknown. The message leaves out all words, which may be secret.
    #[error("word {0} of the mnemonic is not in BIP-39's English list")]
    Word(usize),
    /// The mnemonic has known words, but is not valid.
    #[error("the mnemonic has a wrong checksum, or not 12, 15, 18, 21 or 24 words")]
    Mnemonic,
    /// The derivation path is invalid (BIP-32).
    #[error("`{0}` is not a usable derivation path: {1}")]
    Path(String, String),
    /// The entropy has an invalid length.
    #[error("the entropy of a mnemonic must be 16, 20, 24, 28 or 32 bytes, not {0}")]
    Entropy(usize),
    /// The number of accounts exceeds [`MAX_ACCOUNTS`].
    #[error("{0} accounts were requested; at most {MAX_ACCOUNTS} are possible")]
    TooMany(usize),
    /// The private key is invalid for secp256k1.
    #[error("a private key must be 32 bytes between 1 and the order of secp256k1")]
    Key,
    /// The typed data contradicts itself (EIP-712).
    #[error("{0}")]
    TypedData(String),
    /// Signing failed.
    #[error("signing failed: {0}")]
    Signing(String),
}

/// A private key with its address. The key may be a secret of the user.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[debug("DevAccount({})", address)]
pub struct DevAccount {
    /// The address.
    pub address: Address,
    /// The secp256k1 private key.
    pub key: B256,
}

impl DevAccount {
    /// Creates an account from its private key.
    pub fn from_key(key: B256) -> Result<Self, AccountError> {
        let signer = PrivateKeySigner::from_bytes(&key).map_err(|_| AccountError::Key)?;
        Ok(Self {
            address: signer.address(),
            key,
        })
    }

    /// Derives `count` accounts from a BIP-39 mnemonic, at `path` followed by 0, 1, … (`m/44'/60'/0'/0/`).
    pub fn from_mnemonic(
        phrase: &str,
        path: &str,
        count: usize,
    ) -> Result<Vec<Self>, AccountError> {
        if count > MAX_ACCOUNTS {
            return Err(AccountError::TooMany(count));
        }
        let mut prefix = path.trim().to_owned();
        if !prefix.ends_with('/') {
            prefix.push('/');
        }
        // A config file may have several blanks between words.
        let words: Vec<_> = phrase.split_whitespace().collect();
        let bad_path = |error: LocalSignerError| AccountError::Path(path.into(), error.to_string());
        let bad_phrase = |_| {
            let unknown = words
                .iter()
                .position(|word| English::get_index(word).is_err());
            unknown.map_or(AccountError::Mnemonic, |index| {
                AccountError::Word(index + 1)
            })
        };
        let parent = MnemonicBuilder::<English>::default()
            .phrase(words.join(" "))
            .derivation_path(format!("{prefix}0"))
            .map_err(bad_path)?
            .build_parent_key()
            .map_err(bad_phrase)?;
        (0..count)
            .map(|index| {
                let signer = parent.child(index as u32).map_err(bad_path)?.signer();
                Ok(Self {
                    address: signer.address(),
                    key: signer.to_bytes(),
                })
            })
            .collect()
    }

    /// Does the same as [`Self::from_mnemonic`] for any text, as ganache does: BIP-39's seed needs no list of words.
    pub fn from_any_phrase(
        phrase: &str,
        path: &str,
        count: usize,
    ) -> Result<Vec<Self>, AccountError> {
        const ROUNDS: u32 = 2048;
        let refused = match Self::from_mnemonic(phrase, path, count) {
            Err(
                refused @ (AccountError::Word(_) | AccountError::Mnemonic | AccountError::Path(..)),
            ) => refused,
            result => return result,
        };
        let seed =
            pbkdf2::pbkdf2_hmac_array::<sha2::Sha512, 64>(phrase.as_bytes(), b"mnemonic", ROUNDS);
        let parent = XPriv::root_from_seed(&seed, None)
            .and_then(|root| root.derive_path(path.trim().trim_end_matches('/')))
            .map_err(|_| refused)?;
        (0..count)
            .map(|index| {
                let child = parent
                    .derive_child(index as u32)
                    .map_err(|_| AccountError::Key)?;
                let key: &coins_bip32::ecdsa::SigningKey = child.as_ref();
                Self::from_key(B256::from_slice(&key.to_bytes()))
            })
            .collect()
    }

    /// Signs a transaction and splits its blobs off.
    pub fn sign_transaction(
        &self,
        transaction: TypedTransaction,
    ) -> Result<SignedTransaction, AccountError> {
        let (transaction, sidecar) = split_sidecar(transaction);
        let signature = self.sign_hash(transaction.signature_hash())?;
        Ok(assemble(transaction, sidecar, signature, self.address))
    }

    /// Signs a message (EIP-191).
    pub fn sign_message(&self, message: &[u8]) -> Result<Signature, AccountError> {
        self.sign_hash(eip191_hash_message(message))
    }

    /// Signs typed data (EIP-712).
    pub fn sign_typed_data(&self, data: &TypedData) -> Result<Signature, AccountError> {
        let hash = data.eip712_signing_hash().map_err(|error| {
            // The message repeats the whole invalid value.
            let message = error.to_string();
            AccountError::TypedData(message.chars().take(MAX_MESSAGE_CHARS).collect())
        })?;
        self.sign_hash(hash)
    }

    /// Signs a hash as it is.
    pub fn sign_hash(&self, hash: B256) -> Result<Signature, AccountError> {
        secp256k1::sign_message(self.key, hash)
            .map_err(|error| AccountError::Signing(error.to_string()))
    }
}

/// Returns the English mnemonic for 16, 20, 24, 28 or 32 bytes of entropy (BIP-39).
pub fn mnemonic_from_entropy(entropy: &[u8]) -> Result<String, AccountError> {
    // The library also accepts other lengths, and then drops bytes.
    let entropy = match entropy.len() {
        16 | 20 | 24 | 28 | 32 => Entropy::from_slice(entropy).ok(),
        _ => None,
    }
    .ok_or(AccountError::Entropy(entropy.len()))?;
    Ok(Mnemonic::<English>::new_from_entropy(entropy)
        .to_phrase()
        .to_string())
}

/// Returns the mnemonic that anvil derives from a number. It must not protect anything of value.
pub fn mnemonic_from_seed(seed: u64) -> Result<String, AccountError> {
    mnemonic_from_entropy(&anvil_seed::entropy(seed))
}

/// Returns the mnemonic that ganache derives from a text. It must not protect anything of value.
pub fn mnemonic_from_ganache_seed(seed: &str) -> Result<String, AccountError> {
    mnemonic_from_entropy(&ganache_seed::entropy(seed))
}

/// Builds a transaction of an impersonated account, which has no key. Its signature has the sender's address as `r` and
/// 1 as `s`, so equal transactions of two senders have different hashes.
pub fn impersonate(transaction: TypedTransaction, sender: Address) -> SignedTransaction {
    let (transaction, sidecar) = split_sidecar(transaction);
    let r = impersonation_mark(sender);
    assemble(
        transaction,
        sidecar,
        Signature::new(r, U256::from(1), false),
        sender,
    )
}

/// Returns the `r` of an impersonated sender. Go's clients reject a whole block for an `r` of zero,
/// so the zero address gets the first number that is no address.
pub(crate) fn impersonation_mark(sender: Address) -> U256 {
    if sender.is_zero() {
        U256::ONE << 160
    } else {
        U256::from_be_slice(sender.as_slice())
    }
}

/// The signed part of a transaction, which has no blobs.
type Unsigned = EthereumTypedTransaction<TxEip4844>;

fn split_sidecar(
    transaction: TypedTransaction,
) -> (Unsigned, Option<BlobTransactionSidecarVariant>) {
    match transaction {
        TypedTransaction::Legacy(transaction) => (transaction.into(), None),
        TypedTransaction::Eip2930(transaction) => (transaction.into(), None),
        TypedTransaction::Eip1559(transaction) => (transaction.into(), None),
        TypedTransaction::Eip7702(transaction) => (transaction.into(), None),
        TypedTransaction::Eip4844(TxEip4844Variant::TxEip4844(transaction)) => {
            (transaction.into(), None)
        }
        TypedTransaction::Eip4844(TxEip4844Variant::TxEip4844WithSidecar(with)) => {
            let (transaction, sidecar) = with.into_parts();
            (transaction.into(), Some(sidecar))
        }
    }
}

fn assemble(
    transaction: Unsigned,
    sidecar: Option<BlobTransactionSidecarVariant>,
    signature: Signature,
    sender: Address,
) -> SignedTransaction {
    let envelope = Envelope::new_unhashed(transaction, signature);
    // The envelope caches its hash: compute it before the value is shared.
    let _ = envelope.hash();
    SignedTransaction {
        envelope,
        sender,
        sidecar: sidecar.map(Arc::new),
    }
}
