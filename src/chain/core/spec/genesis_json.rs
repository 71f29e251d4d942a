//! Reads the JSON of a genesis file as Go's `encoding/json` does for geth: unknown keys are skipped, the case of a key
//! does not matter, and `null` is no value. An error names its key.

use super::{GenesisAccount, GenesisFileError};
use alloy::primitives::{Address, B256, U256};
use serde::de::{Deserialize as _, DeserializeOwned, Error as _};
use serde_json::{Deserializer, Map, Value, value::RawValue};
use std::{collections::BTreeMap, fmt::Display};

type Read<T> = Result<T, GenesisFileError>;

/// A genesis file whose meaning is not decided yet.
#[derive(Debug)]
pub struct GenesisJson(Map<String, Value>);

/// What anvil takes from a genesis file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AnvilGenesis {
    /// The chain id, if the file has one.
    pub chain_id: Option<u64>,
    /// The number of the genesis block.
    pub number: u64,
    /// Its time, Unix seconds.
    pub timestamp: u64,
    /// Its base fee in wei, if the file has one.
    pub base_fee: Option<u64>,
    /// The beneficiary of blocks.
    pub coinbase: Address,
    /// The excess blob gas (EIP-4844).
    pub excess_blob_gas: u64,
    /// The accounts.
    pub alloc: BTreeMap<Address, GenesisAccount>,
    /// The private keys that accounts have in `secretKey`.
    pub keys: Vec<B256>,
}

impl GenesisJson {
    /// Parses the text of a file. As in geth, what follows the object is ignored.
    pub fn parse(text: &str) -> Read<Self> {
        let start = text.trim_start();
        if start.starts_with("```") || start.starts_with("~~~") {
            return Err(refusal(
                "it begins with a Markdown fence; remove that line and the closing one",
            ));
        }
        if start.starts_with(['/', '#']) {
            return Err(refusal(
                "it begins with a comment, which JSON does not allow; remove it",
            ));
        }
        match Deserializer::from_str(text).into_iter::<Value>().next() {
            Some(Ok(Value::Object(mut keys))) => {
                restore_long_numbers(&mut keys, text)?;
                Ok(Self(keys))
            }
            Some(Ok(_)) => Err(refusal("it is not a JSON object")),
            Some(Err(error)) => Err(with_hint(error, text)),
            None => Err(refusal("it is empty")),
        }
    }

    /// Returns whether the file lists accounts outside `alloc`, as the output of forge's `vm.dumpState` does.
    pub fn has_bare_accounts(&self) -> bool {
        self.root(true).get("alloc").is_none()
            && self.0.keys().any(|key| key.parse::<Address>().is_ok())
    }

    /// Returns what anvil's `--init` takes from the file.
    pub fn to_anvil(&self) -> Read<AnvilGenesis> {
        let file = self.root(true);
        let mut keys = Vec::new();
        if let Some(alloc) = file.object("alloc")? {
            for member in alloc.members() {
                let (_, account) = member?;
                if account.get("secretKey").is_some_and(|key| key != "0x") {
                    keys.extend(account.hex::<B256>("secretKey")?);
                }
            }
        }
        Ok(AnvilGenesis {
            chain_id: file.chain_id()?,
            number: file.number("number")?.unwrap_or_default(),
            timestamp: file.number("timestamp")?.unwrap_or_default(),
            base_fee: file.number("baseFeePerGas")?,
            coinbase: file.hex("coinbase")?.unwrap_or_default(),
            excess_blob_gas: file.number("excessBlobGas")?.unwrap_or_default(),
            alloc: file.alloc()?.unwrap_or_default(),
            keys,
        })
    }

    pub(super) fn root(&self, ignores_case: bool) -> Object<'_> {
        Object {
            keys: &self.0,
            path: String::new(),
            ignores_case,
        }
    }
}

/// An object of the file.
pub(super) struct Object<'a> {
    keys: &'a Map<String, Value>,
    /// The keys that lead to it, each with a dot.
    path: String,
    ignores_case: bool,
}

impl<'a> Object<'a> {
    pub(super) fn get(&self, name: &str) -> Option<&'a Value> {
        let in_other_case = || {
            let mut all = self.keys.iter().filter(|_| self.ignores_case);
            all.find_map(|(key, value)| key.eq_ignore_ascii_case(name).then_some(value))
        };
        let value = self.keys.get(name).or_else(in_other_case);
        value.filter(|value| !value.is_null())
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &'a String> + use<'a> {
        self.keys.keys()
    }

    pub(super) fn error(&self, name: &str, problem: impl Display) -> GenesisFileError {
        refusal(format!("`{}{name}` {problem}", self.path))
    }

    /// Converts the value of a key, if there is one. `wanted` describes the values that `convert` takes.
    fn read<T>(
        &self,
        name: &str,
        wanted: &str,
        convert: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Read<Option<T>> {
        let Some(value) = self.get(name) else {
            return Ok(None);
        };
        convert(value).map(Some).ok_or_else(|| {
            let shown: String = value.to_string().chars().take(70).collect();
            self.error(name, format!("is {shown}, but must be {wanted}"))
        })
    }

    pub(super) fn object(&self, name: &str) -> Read<Option<Self>> {
        let keys = self.read(name, "an object", Value::as_object)?;
        Ok(keys.map(|keys| Self {
            keys,
            path: format!("{}{name}.", self.path),
            ignores_case: self.ignores_case,
        }))
    }

    pub(super) fn flag(&self, name: &str) -> Read<Option<bool>> {
        self.read(name, "true or false", Value::as_bool)
    }

    /// Reads a whole number, which may be in quotes, in decimal or in hex.
    pub(super) fn number<T: Number>(&self, name: &str) -> Read<Option<T>> {
        let wanted = format!("a whole number of at most {} bits", size_of::<T>() * 8);
        self.read(name, &wanted, |value| {
            T::of(match value {
                Value::String(text) if text.is_empty() => U256::ZERO,
                Value::String(text) => text.parse().ok()?,
                // Tools write mainnet's total difficulty as 5.875e22.
                Value::Number(number) if number.is_f64() => {
                    number.as_f64()?.to_string().parse().ok()?
                }
                value => U256::from(value.as_u64()?),
            })
        })
    }

    pub(super) fn hex<T: Hex>(&self, name: &str) -> Read<Option<T>> {
        self.read(name, T::WANTED, |value| T::deserialize(value).ok())
    }

    /// Returns the objects in this one, with their keys.
    pub(super) fn members(&self) -> impl Iterator<Item = Read<(&'a String, Self)>> {
        self.names().map(|name| {
            let member = self.object(name)?;
            Ok((name, member.ok_or_else(|| self.error(name, "is null"))?))
        })
    }

    pub(super) fn chain_id(&self) -> Read<Option<u64>> {
        let Some(config) = self.object("config")? else {
            return Ok(None);
        };
        config.read("chainId", "a whole number without quotes", Value::as_u64)
    }

    pub(super) fn alloc(&self) -> Read<Option<BTreeMap<Address, GenesisAccount>>> {
        let Some(alloc) = self.object("alloc")? else {
            return Ok(None);
        };
        let accounts = alloc.members().map(|member| {
            let (name, account) = member?;
            let address = name.parse::<Address>();
            let address = address.map_err(|_| alloc.error(name, "is not an address"))?;
            Ok((address, account.account()?))
        });
        accounts.collect::<Read<_>>().map(Some)
    }

    fn account(&self) -> Read<GenesisAccount> {
        let mut storage = BTreeMap::new();
        if let Some(slots) = self.object("storage")? {
            for name in slots.names() {
                let slot = word(name).ok_or_else(|| slots.error(name, "is not a slot in hex"))?;
                let value = slots.read(name, "at most 32 bytes in hex", |value| {
                    word(value.as_str()?)
                })?;
                storage.extend(value.map(|value| (slot, value)));
            }
        }
        let balance = self.number("balance")?;
        Ok(GenesisAccount {
            balance: balance.ok_or_else(|| self.error("balance", "is missing"))?,
            nonce: self.number("nonce")?.unwrap_or_default(),
            code: self.hex("code")?.unwrap_or_default(),
            storage,
        })
    }
}

/// A type of whole numbers.
pub(super) trait Number: Sized {
    fn of(number: U256) -> Option<Self>;
}

impl Number for u64 {
    fn of(number: U256) -> Option<Self> {
        number.try_into().ok()
    }
}

impl Number for U256 {
    fn of(number: U256) -> Option<Self> {
        Some(number)
    }
}

/// A type that is written in hex.
pub(super) trait Hex: DeserializeOwned {
    const WANTED: &'static str;
}

impl Hex for Address {
    const WANTED: &'static str = "an address of 40 hex digits";
}

impl Hex for B256 {
    const WANTED: &'static str = "32 bytes in hex";
}

impl Hex for alloy::primitives::Bytes {
    const WANTED: &'static str = "an even number of hex digits";
}

/// Reads a slot or its value, which may lack `0x` and leading zeros.
fn word(text: &str) -> Option<B256> {
    let digits = text.trim_start_matches("0x").trim_start_matches("0X");
    format!("{digits:0>64}").parse().ok()
}

fn refusal(problem: impl Display) -> GenesisFileError {
    serde_json::Error::custom(problem).into()
}

/// Names a comment as the cause of a syntax error.
fn with_hint(error: serde_json::Error, text: &str) -> GenesisFileError {
    let line = text.lines().nth(error.line().saturating_sub(1));
    let byte = line.and_then(|line| line.as_bytes().get(error.column().checked_sub(1)?));
    if matches!(byte, Some(b'/' | b'#')) {
        let line = error.line();
        return refusal(format!(
            "line {line} has a comment, which JSON does not allow; remove it"
        ));
    }
    error.into()
}

/// Replaces the whole numbers above `u64` in an object by their digits in its text. geth reads
/// them exactly, and `serde_json` as floating point.
fn restore_long_numbers(keys: &mut Map<String, Value>, text: &str) -> serde_json::Result<()> {
    let texts = BTreeMap::<String, &RawValue>::deserialize(&mut Deserializer::from_str(text))?;
    for (name, raw) in texts {
        let text = raw.get();
        match keys.get_mut(&name) {
            Some(Value::Object(inner)) => restore_long_numbers(inner, text)?,
            Some(value) if value.is_f64() && text.bytes().all(|byte| byte.is_ascii_digit()) => {
                *value = text.into();
            }
            _ => {}
        }
    }
    Ok(())
}
