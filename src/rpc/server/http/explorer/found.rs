//! Finds the known contract at an address, and derives what explorers say about its compilation.

use crate::{
    context::{call::Call, execution::at},
    debugger::contracts::creations::Creation,
    methods::forked::with_facts,
    protocol::error::RpcError,
};
use alloy::{
    eips::BlockId,
    primitives::{Address, Bytes},
};
use praline_chain::mocks::unmocked_code;
use praline_solidity::{Bundle, Decoder, ProxyKind, Record};
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};
use std::sync::Arc;

/// The size up to which a file is one block of IPFS.
const BLOCK_BYTES: usize = 256 << 10;
/// The number of bytes at the end of a code in which the compiler writes the metadata's hash.
const TRAILER_BYTES: usize = 128;

/// What the node knows about an address.
pub(super) struct Place {
    pub(super) found: Option<Found>,
    pub(super) proxy: Option<Proxy>,
    pub(super) creation: Option<Arc<Creation>>,
}

/// The code to which an address passes its calls.
pub(super) struct Proxy {
    pub(super) kind: ProxyKind,
    pub(super) implementation: Address,
    pub(super) name: Option<String>,
}

/// A known contract with its code on the chain.
pub(super) struct Found {
    pub(super) code: Bytes,
    pub(super) bundle: Bundle,
    /// The compiler's metadata, as far as it is known.
    pub(super) metadata: Value,
    pub(super) is_of_vyper: bool,
    /// The length of the init code without arguments.
    creation_bytes: usize,
}

/// Parses a record's metadata. Clients read the ABI and the list of sources there, so these are added if it lacks them.
fn metadata(record: &Record) -> Value {
    let text = record.metadata.as_deref().unwrap_or_default();
    let mut metadata: Map<String, Value> = serde_json::from_str(text).unwrap_or_default();
    let files = record.sources.iter();
    let hashes = files.map(|(path, file)| (path.clone(), json!({"keccak256": file.hash})));
    (metadata.entry("sources")).or_insert_with(|| Value::Object(hashes.collect()));
    (metadata.entry("output")).or_insert_with(|| json!({"abi": record.abi}));
    metadata.into()
}

/// Returns what `write` says about an address.
pub(super) async fn describe<T: Send + 'static>(
    call: &Call,
    address: Address,
    write: impl FnOnce(&Place) -> T + Send + 'static,
) -> Result<T, RpcError> {
    let read = |call: Call| async move {
        let lookup = call.lookup();
        let contracts = Arc::clone(&call.node.debugger.contracts);
        let call_gas = call.node.limits().call_gas.of(call.group());
        let read = call.run_on_view(move |view| {
            let (project, code) = (
                lookup.project(view),
                unmocked_code(view.chain().state(), address)?,
            );
            let proxy = at(view, BlockId::latest(), call_gas, |evm| {
                let decoder = Decoder::new(&project, evm);
                decoder.announce(address);
                let proxy = decoder
                    .identity(address)
                    .and_then(|identity| identity.proxy);
                Ok(proxy.map(|(kind, implementation)| Proxy {
                    kind,
                    implementation,
                    name: decoder
                        .contract(implementation)
                        .map(|contract| contract.name.clone()),
                }))
            })?;
            let found = project
                .contract_at(&code, Some(address))
                .and_then(|contract| {
                    let bundle = contract.bundle()?;
                    Some(Found {
                        code,
                        metadata: metadata(&bundle.record),
                        bundle,
                        is_of_vyper: contract.is_of_vyper(),
                        creation_bytes: contract.creation_bytes(),
                    })
                });
            Ok(Place {
                found,
                proxy,
                creation: contracts.creation(view, address),
            })
        });
        read.await
    };
    let place = with_facts(call, read).await?;
    call.run(move || Ok(write(&place))).await
}

impl Place {
    /// Returns the arguments of the constructor, if the contract's creation is known.
    pub(super) fn arguments(&self) -> Option<Bytes> {
        let (found, code) = (self.found.as_ref()?, self.creation.as_ref()?.code.as_ref()?);
        (1..=code.len())
            .contains(&found.creation_bytes)
            .then(|| code.slice(found.creation_bytes..))
    }
}

impl Found {
    /// Returns whether the sources are proven: the code has the metadata's hash, and the metadata has theirs.
    pub(super) fn is_exact(&self) -> bool {
        let record = &self.bundle.record;
        let Some(hash) = record.metadata.as_deref().and_then(ipfs_hash) else {
            return false;
        };
        let trailer = &self.code[self.code.len().saturating_sub(TRAILER_BYTES)..];
        let is_present = |(path, source): (&String, &Value)| {
            let file = record.sources.get(path);
            let file = file.filter(|file| self.bundle.texts.contains_key(&file.hash));
            file.is_some_and(|file| source["keccak256"] == file.hash.to_string())
        };
        let sources = self.metadata["sources"].as_object();
        trailer.windows(hash.len()).any(|bytes| bytes == hash)
            && sources.is_some_and(|sources| sources.iter().all(is_present))
    }

    /// Returns the path of the contract's file as the compiler saw it.
    pub(super) fn path(&self) -> &str {
        let targets = self.metadata["settings"]["compilationTarget"].as_object();
        let target = targets.and_then(|targets| targets.keys().next());
        let path = target.or(self.bundle.record.source.as_ref());
        path.map_or("", String::as_str)
    }

    /// Returns the compiler's version, such as `0.8.30+commit.73712a01`.
    pub(super) fn compiler(&self) -> &str {
        let version = self.metadata["compiler"]["version"].as_str();
        version.unwrap_or_default()
    }

    pub(super) fn language(&self) -> &str {
        let by_code = if self.is_of_vyper {
            "Vyper"
        } else {
            "Solidity"
        };
        self.metadata["language"].as_str().unwrap_or(by_code)
    }

    /// Returns the sources as `{path: {content}}`.
    pub(super) fn sources(&self) -> Value {
        let sources = self.bundle.sources();
        let sources = sources.map(|(path, text)| (path.to_owned(), json!({"content": text})));
        Value::Object(sources.collect())
    }

    /// Returns the settings in the form of the compiler's input, which differs from that of its metadata.
    pub(super) fn settings(&self) -> Value {
        let settings = self.metadata["settings"].as_object();
        let mut settings = settings.cloned().unwrap_or_default();
        settings.remove("compilationTarget");
        if let Some(Value::Object(linked)) = settings.remove("libraries") {
            let mut by_file = Map::new();
            for (name, address) in linked {
                if address.is_object() {
                    by_file.insert(name, address);
                    continue;
                }
                let (path, name) = name.rsplit_once(':').unwrap_or(("", name.as_str()));
                by_file.entry(path).or_insert_with(|| json!({}))[name] = address;
            }
            settings.insert("libraries".to_owned(), by_file.into());
        }
        settings.into()
    }

    /// Returns the compiler's standard input.
    pub(super) fn input(&self) -> Value {
        json!({"language": self.language(), "sources": self.sources(), "settings": self.settings()})
    }
}

/// Returns the SHA-256 in the IPFS address of a small file: that of a DAG-PB node around a `UnixFS` file.
fn ipfs_hash(text: &str) -> Option<[u8; 32]> {
    let varint = |mut number: usize| {
        let mut bytes = Vec::new();
        while number >= 0x80 {
            bytes.push(number.to_le_bytes()[0] | 0x80);
            number >>= 7;
        }
        bytes.push(number.to_le_bytes()[0]);
        bytes
    };
    let length = varint(text.len());
    let file = [
        &[0x08, 0x02, 0x12][..],
        &length[..],
        text.as_bytes(),
        &[0x18][..],
        &length[..],
    ]
    .concat();
    let node = [&[0x0a][..], &varint(file.len())[..], &file[..]].concat();
    (text.len() <= BLOCK_BYTES).then(|| Sha256::digest(node).into())
}
