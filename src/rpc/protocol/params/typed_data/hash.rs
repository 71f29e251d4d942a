//! Hashes typed data (EIP-712) by its declared types, as `eth_signTypedData_v4` of wallets does.
//!
//! alloy's hasher derives the domain's type from the domain's values, and refuses a type that contains itself. Here it
//! only reads the atomic values.

use super::{Property, Types, Written, brief};
use alloy::{
    dyn_abi::{DynSolType, DynSolValue},
    primitives::{B256, Keccak256, keccak256},
};
use serde_json::Value;
use std::collections::{BTreeSet, HashMap};

/// The name of the domain's type.
pub(super) const DOMAIN: &str = "EIP712Domain";
/// The members that a domain may have, in the order of EIP-712.
const DOMAIN_MEMBERS: [(&str, &str); 5] = [
    ("name", "string"),
    ("version", "string"),
    ("chainId", "uint256"),
    ("verifyingContract", "address"),
    ("salt", "bytes32"),
];

pub(super) fn signing_hash(data: &Written) -> Result<B256, String> {
    let mut encoder = Encoder {
        types: &data.types,
        type_hashes: HashMap::new(),
    };
    let empty = Value::Object(serde_json::Map::new());
    let domain = Some(&data.domain).filter(|domain| !domain.is_null());
    let mut hasher = Keccak256::new();
    hasher.update([0x19, 0x01]);
    hasher.update(encoder.hash_struct(DOMAIN, domain.unwrap_or(&empty))?);
    if data.primary_type != DOMAIN {
        hasher.update(encoder.hash_struct(&data.primary_type, &data.message)?);
    }
    Ok(hasher.finalize())
}

impl Types {
    /// Declares the domain's type by its values, if the client has left it out.
    pub(super) fn complete(&mut self, domain: &Value) {
        let present = DOMAIN_MEMBERS
            .into_iter()
            .filter(|(name, _)| !domain[*name].is_null());
        let members = present.map(|(name, kind)| Property {
            kind: kind.to_owned(),
            name: name.to_owned(),
        });
        self.0
            .entry(DOMAIN.to_owned())
            .or_insert_with(|| members.collect());
    }

    /// Returns a struct's definition, followed by those of the structs that it uses.
    fn encode_type(&self, primary: &str) -> Result<String, String> {
        let (mut used, mut open) = (BTreeSet::new(), vec![primary]);
        while let Some(name) = open.pop() {
            for member in self.members(name)? {
                let root = member.kind.split('[').next().unwrap_or_default();
                if !self.0.contains_key(root) {
                    atomic_type(root)?;
                } else if root != primary && used.insert(root) {
                    open.push(root);
                }
            }
        }
        let definition = |name: &str| {
            let members = self.members(name)?.iter();
            let members = members.map(|member| format!("{} {}", member.kind, member.name));
            Ok(format!("{name}({})", members.collect::<Vec<_>>().join(",")))
        };
        [primary].into_iter().chain(used).map(definition).collect()
    }

    fn members(&self, name: &str) -> Result<&[Property], String> {
        let members = self.0.get(name).map(Vec::as_slice);
        members.ok_or_else(|| undefined(name))
    }
}

fn atomic_type(name: &str) -> Result<DynSolType, String> {
    DynSolType::parse(name).map_err(|_| undefined(name))
}

fn undefined(name: &str) -> String {
    format!("types: {} is not defined", brief(name))
}

struct Encoder<'a> {
    types: &'a Types,
    type_hashes: HashMap<&'a str, B256>,
}

impl<'a> Encoder<'a> {
    fn hash_struct(&mut self, name: &'a str, value: &Value) -> Result<B256, String> {
        let types = self.types;
        let members = types.members(name)?;
        if !value.is_object() {
            return Err(format!("a value of {} is not an object", brief(name)));
        }
        let mut hasher = Keccak256::new();
        hasher.update(self.type_hash(name)?);
        for member in members {
            let word = self.word(&member.kind, &value[&member.name])?;
            hasher.update(word.ok_or_else(|| {
                let (field, kind) = (brief(&member.name), brief(&member.kind));
                format!(
                    "{field} of {} is missing, or not of type {kind}",
                    brief(name)
                )
            })?);
        }
        Ok(hasher.finalize())
    }

    fn type_hash(&mut self, name: &'a str) -> Result<B256, String> {
        if let Some(hash) = self.type_hashes.get(name) {
            return Ok(*hash);
        }
        let hash = keccak256(self.types.encode_type(name)?);
        self.type_hashes.insert(name, hash);
        Ok(hash)
    }

    /// Returns the word that stands for a value; `None` if the value is not of this type.
    fn word(&mut self, kind: &'a str, value: &Value) -> Result<Option<B256>, String> {
        if self.types.0.contains_key(kind) {
            // A struct that contains itself ends with an absent one.
            if value.is_null() {
                return Ok(Some(B256::ZERO));
            }
            return self.hash_struct(kind, value).map(Some);
        }
        let array = kind
            .strip_suffix(']')
            .and_then(|open| open.rsplit_once('['));
        let Some((inner, length)) = array else {
            return Ok(match atomic_type(kind)?.coerce_json(value) {
                Ok(DynSolValue::Bytes(bytes)) => Some(keccak256(bytes)),
                Ok(DynSolValue::String(text)) => Some(keccak256(text)),
                Ok(atom) => atom.as_word(),
                Err(_) => None,
            });
        };
        let fits = |items: &&Vec<Value>| length.is_empty() || length.parse() == Ok(items.len());
        let Some(items) = value.as_array().filter(fits) else {
            return Ok(None);
        };
        let mut hasher = Keccak256::new();
        for item in items {
            let Some(word) = self.word(inner, item)? else {
                return Ok(None);
            };
            hasher.update(word);
        }
        Ok(Some(hasher.finalize()))
    }
}
