//! Decodes calls, results, errors and events, and names the contract at an address.
//!
//! A selector or a topic is not unique: `Transfer` of ERC-20 and of ERC-721 differ only in their number of topics. So
//! the ABIs are tried in this order, and the first item that fits the data is taken:
//!
//! 1. the contract's own, then those of the implementations behind it;
//! 2. the one that the caller supplies;
//! 3. all other known ones;
//! 4. [`COMMON`], and then the [`published`] functions and errors.

mod proxy;
pub(crate) mod published;
#[cfg(test)]
mod tests;
pub(crate) mod text;

pub use {proxy::ProxyKind, text::Narrative};

use crate::{
    Cause,
    abi::{Abi, Item},
    artifacts::{Compiled, Project},
    values::{Argument, Value},
};
use alloy::{
    primitives::{Address, B256, Bytes, LogData, U256, address, hex, keccak256, map::AddressMap},
    rpc::types::TransactionRequest,
};
use praline_chain::{
    evm::call::{CallContext, call},
    mocks::{holder_behind, mock_of, unmocked_code},
};
use std::{cell::RefCell, rc::Rc, sync::LazyLock};

/// The most common items, which a tab knows too.
const COMMON: &str = "\
function transfer(address to, uint256 value) returns (bool)
function transferFrom(address from, address to, uint256 value) returns (bool)
function approve(address spender, uint256 value) returns (bool)
function balanceOf(address account) returns (uint256)
function allowance(address owner, address spender) returns (uint256)
function totalSupply() returns (uint256)
function name() returns (string)
function symbol() returns (string)
function decimals() returns (uint8)
function owner() returns (address)
function mint(address to, uint256 value)
function deposit()
function withdraw(uint256 value)
function ownerOf(uint256 id) returns (address)
function safeTransferFrom(address from, address to, uint256 id)
function setApprovalForAll(address operator, bool approved)
function multicall(bytes[] data) returns (bytes[])
function upgradeToAndCall(address implementation, bytes data)
function aggregate3((address,bool,bytes)[] calls) returns ((bool,bytes)[])
function handleOps((address,uint256,bytes,bytes,bytes32,uint256,bytes32,bytes,bytes)[] ops, address beneficiary)
function getNonce(address sender, uint192 key) returns (uint256)
function execute(address to, uint256 value, bytes data)
function execTransaction(address to, uint256 value, bytes data, uint8 operation, uint256 safeTxGas, uint256 baseGas, uint256 gasPrice, address gasToken, address refundReceiver, bytes signatures) returns (bool)
function onERC721Received(address operator, address from, uint256 id, bytes data) returns (bytes4)
error FailedOp(uint256 opIndex, string reason)
error FailedOpWithRevert(uint256 opIndex, string reason, bytes inner)
event Transfer(address indexed from, address indexed to, uint256 value)
event Transfer(address indexed from, address indexed to, uint256 indexed id)
event TransferSingle(address indexed operator, address indexed from, address indexed to, uint256 id, uint256 value)
event TransferBatch(address indexed operator, address indexed from, address indexed to, uint256[] ids, uint256[] values)
event Approval(address indexed owner, address indexed spender, uint256 value)
event Approval(address indexed owner, address indexed approved, uint256 indexed id)
event ApprovalForAll(address indexed owner, address indexed operator, bool approved)
event OwnershipTransferred(address indexed previousOwner, address indexed newOwner)
event Deposit(address indexed account, uint256 value)
event Withdrawal(address indexed account, uint256 value)
event Upgraded(address indexed implementation)";

static COMMON_ABI: LazyLock<Abi> = LazyLock::new(|| Abi::of_signatures(COMMON));

/// The contract through which Foundry deploys with CREATE2. Its input is a salt and the init code.
const CREATE2_DEPLOYER: Address = address!("0x4e59b44847b379578588920ca78fbf26c0b4956c");
const SYMBOL: [u8; 4] = hex!("95d89b41");
const DECIMALS: [u8; 4] = hex!("313ce567");
/// The gas of the decoder's own calls, which only read a variable.
const GETTER_GAS: u64 = 200_000;

/// Returns whether a code needs no artifact: that of a clone, of a mock, or of the CREATE2 deployer.
pub(crate) fn is_standard(code: &[u8], address: Option<Address>) -> bool {
    /// The bytes with which an init code returns a clone.
    const CREATION_BYTES_MAX: usize = 16;
    let starts = if address.is_none() {
        CREATION_BYTES_MAX
    } else {
        1
    };
    address == Some(CREATE2_DEPLOYER)
        || holder_behind(code).is_some()
        || (0..starts.min(code.len())).any(|start| proxy::in_code(&code[start..]).is_some())
}

/// Decodes an error that no artifact's ABI has. Assembly can raise any error that the sources
/// declare, and the compiler does not list those.
pub(crate) fn error_beyond_abis(contract: Option<&Compiled>, data: &[u8]) -> Option<Cause> {
    let declared = contract.map(Compiled::declared_errors);
    let mut abis = declared.into_iter().chain(published::declaring(data));
    abis.find_map(|abi| abi.cause(data))
}

/// The state that a decoder reads. What cannot be read counts as empty.
pub trait Accounts {
    /// Returns the code at an address, apart from its mocks.
    fn code(&self, address: Address) -> Bytes;
    /// Returns the value of a slot.
    fn storage(&self, address: Address, slot: U256) -> U256;
    /// Returns the output of a getter, unless it fails.
    fn call(&self, to: Address, input: &[u8]) -> Option<Bytes>;
    /// Returns the data with which a mock responds to a call.
    fn mocked(&self, _to: Address, _input: &[u8]) -> Option<Bytes> {
        None
    }
}

impl Accounts for CallContext<'_> {
    fn code(&self, address: Address) -> Bytes {
        unmocked_code(self.state, address).unwrap_or_default()
    }

    fn mocked(&self, to: Address, input: &[u8]) -> Option<Bytes> {
        Some(mock_of(self.state, to, input)?.output)
    }

    fn storage(&self, address: Address, slot: U256) -> U256 {
        self.state.storage(address, slot).unwrap_or_default()
    }

    fn call(&self, to: Address, input: &[u8]) -> Option<Bytes> {
        let request = TransactionRequest {
            to: Some(to.into()),
            gas: Some(GETTER_GAS),
            input: Bytes::copy_from_slice(input).into(),
            ..TransactionRequest::default()
        };
        Some(call(self, &request, None, None, false).result.ok()?.output)
    }
}

/// A function or an event with its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decoded {
    /// The name.
    pub name: String,
    /// `None` if the data does not fit the function's parameters.
    pub arguments: Option<Vec<Argument>>,
    /// The results of a function, if its return data was given and fits.
    pub results: Option<Vec<Argument>>,
}

/// What runs at an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The name of the innermost known code: for a proxy, that of its implementation.
    pub name: Option<String>,
    /// The name of the address's own code.
    pub own_name: Option<String>,
    /// For a proxy, its kind and the address of its last implementation.
    pub proxy: Option<(ProxyKind, Address)>,
    /// The hash of the last implementation's code, or else of its own.
    pub code_hash: B256,
}

/// The unit of a token.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unit {
    /// The result of `symbol()`.
    pub symbol: Option<String>,
    /// The result of `decimals()`.
    pub decimals: Option<u8>,
}

impl Unit {
    /// The inputs of the two getters.
    pub const GETTERS: [[u8; 4]; 2] = [SYMBOL, DECIMALS];

    /// Reads a unit from the outputs that `call` returns for [`Self::GETTERS`].
    pub fn of(call: impl Fn(&[u8; 4]) -> Option<Bytes>) -> Self {
        let get = |selector: [u8; 4]| {
            let mut results = COMMON_ABI.function(&selector)?.results(&call(&selector)?)?;
            Some(results.pop()?.value)
        };
        Self {
            symbol: match get(SYMBOL) {
                Some(Value::Text(symbol)) => Some(symbol),
                _ => None,
            },
            decimals: match get(DECIMALS) {
                Some(Value::Number(digits)) => digits.parse().ok(),
                _ => None,
            },
        }
    }

    /// Returns whether both getters have responded.
    pub fn is_whole(&self) -> bool {
        self.symbol.is_some() && self.decimals.is_some()
    }
}

/// The creation of a contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Creation {
    /// The name of the contract, if its init code is known.
    pub name: Option<String>,
    /// The new address, if the CREATE2 deployer creates it.
    pub address: Option<Address>,
    /// The arguments, if the contract has a constructor.
    pub arguments: Option<Vec<Argument>>,
}

/// The codes that an address runs, its own first.
struct Resolved<'a> {
    contracts: Vec<Option<&'a Compiled>>,
    proxy: Option<(ProxyKind, Address)>,
    last_code: Bytes,
}

/// Decodes with the known contracts, on one state.
pub struct Decoder<'a> {
    project: &'a Project,
    accounts: &'a dyn Accounts,
    supplied: Abi,
    resolved: RefCell<AddressMap<Rc<Resolved<'a>>>>,
}

impl std::fmt::Debug for Decoder<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Decoder").finish_non_exhaustive()
    }
}

impl Compiled {
    /// Returns the members of the enums in the contract's sources, by their names in an ABI. A name
    /// that two different enums share has no members.
    pub fn enums(&self) -> std::collections::BTreeMap<String, Vec<&str>> {
        let mut enums = std::collections::BTreeMap::new();
        for (name, members) in crate::types::NamedTypes::of(self).enums() {
            let known: &mut Vec<&str> = enums.entry(name).or_insert_with(|| members.to_vec());
            if known != members {
                known.clear();
            }
        }
        enums
    }

    /// Returns the path and the text of each source that the code was compiled from, by the paths of stack traces.
    pub fn source_texts(&self) -> impl Iterator<Item = (&str, &str)> {
        (self.sources()).map(|source| (source.path.as_str(), source.text.as_str()))
    }
}

impl<'a> Decoder<'a> {
    /// Creates a decoder.
    pub fn new(project: &'a Project, accounts: &'a dyn Accounts) -> Self {
        Self {
            project,
            accounts,
            supplied: Abi::default(),
            resolved: RefCell::default(),
        }
    }

    /// Replaces the ABI that the caller supplies.
    pub fn supply(&mut self, abi: &serde_json::Value) {
        self.supplied = Abi::new(abi);
    }

    fn resolve(&self, address: Address) -> Rc<Resolved<'a>> {
        let mut resolved = self.resolved.borrow_mut();
        Rc::clone(resolved.entry(address).or_insert_with(|| {
            let steps = proxy::steps(self.accounts, address);
            let kind = steps.iter().find_map(|step| step.kind);
            let project = self.project;
            Rc::new(Resolved {
                contracts: (steps
                    .iter()
                    .map(|step| project.contract_at(&step.code, Some(step.address))))
                .collect(),
                proxy: kind.zip(steps.last().map(|step| step.address)),
                last_code: steps.last().map_or_default(|step| step.code.clone()),
            })
        }))
    }

    /// Says that the contract at an address will be needed.
    pub fn announce(&self, address: Address) {
        for step in proxy::steps(self.accounts, address) {
            self.project.announce(&step.code, step.address);
        }
    }

    /// Returns whether a mock has given a call this output, or this revert data.
    pub fn is_mocked(&self, to: Address, input: &[u8], output: &[u8]) -> bool {
        (self.accounts.mocked(to, input)).is_some_and(|mocked| mocked[..] == *output)
    }

    /// Returns the ABIs of the codes that an address runs.
    fn own(&self, address: Option<Address>) -> Vec<&Abi> {
        let Some(resolved) = address.map(|address| self.resolve(address)) else {
            return Vec::new();
        };
        let known = resolved.contracts.iter().copied().flatten();
        known.map(|contract| &*contract.abi).collect()
    }

    /// Returns the ABIs in the order of their precedence. `others` are the known contracts that are worth trying.
    fn abis<'s>(
        &'s self,
        address: Option<Address>,
        others: impl Iterator<Item = &'s Compiled>,
    ) -> impl Iterator<Item = &'s Abi> {
        (self.own(address).into_iter())
            .chain([&self.supplied])
            .chain(others.map(|contract| &*contract.abi))
            .chain([&*COMMON_ABI])
    }

    /// Returns the innermost known code that an address runs.
    pub fn contract(&self, address: Address) -> Option<&'a Compiled> {
        let resolved = self.resolve(address);
        resolved.contracts.iter().rev().find_map(|known| *known)
    }

    /// Returns what runs at an address; `None` if it has no code.
    pub fn identity(&self, address: Address) -> Option<Identity> {
        let resolved = self.resolve(address);
        let name = |contract: &Compiled| contract.name.clone();
        Some(Identity {
            own_name: resolved.contracts.first()?.map(name),
            name: self.contract(address).map(name),
            proxy: resolved.proxy,
            code_hash: keccak256(&resolved.last_code),
        })
    }

    /// Asks a contract for its symbol and its decimals.
    pub fn unit(&self, address: Address) -> Unit {
        let local = Unit::of(|selector| self.accounts.call(address, selector));
        if local.is_whole() {
            return local;
        }
        self.forked_unit(address).unwrap_or(local)
    }

    /// Returns the unit of a forked token, if [`Self::learn_units`] has found it.
    pub(crate) fn forked_unit(&self, address: Address) -> Option<Unit> {
        let network = self.project.network()?;
        let unit = network.unit(address)?;
        network
            .has_code(address, &self.accounts.code(address))
            .then_some(unit)
    }

    /// Finds the units of those addresses that are tokens of a forked network. This may wait for
    /// that network, because a fork has only the slots that its executions have read.
    pub(crate) fn learn_units(&self, addresses: impl Iterator<Item = Address>) {
        let Some(network) = self.project.network() else {
            return;
        };
        let is_new_token = |address: &Address| {
            network.unit(*address).is_none()
                && (self.resolve(*address).last_code.windows(4)).any(|bytes| bytes == SYMBOL)
                && network.has_code(*address, &self.accounts.code(*address))
        };
        let tokens = addresses.filter(is_new_token);
        network.learn_units(tokens.map(|token| (token, self.unit(token))).collect());
    }

    /// Returns the creation that a call is: one without a recipient, or one of the CREATE2 deployer.
    pub fn creation(&self, to: Option<Address>, input: &[u8]) -> Option<Creation> {
        let (code, address) = match to {
            None => (input, None),
            Some(to) if to == CREATE2_DEPLOYER => {
                let (salt, code) = input.split_first_chunk::<32>()?;
                (code, Some(to.create2_from_code(salt, code)))
            }
            Some(_) => return None,
        };
        let contract = self.project.contract(code, true);
        let name = contract.map(|contract| contract.name.clone());
        let arguments = contract.and_then(|contract| {
            let constructor = contract.abi.constructor()?;
            constructor.inputs(code.get(contract.creation_bytes()..)?)
        });
        Some(Creation {
            name,
            address,
            arguments,
        })
    }

    /// Decodes a call, and its return data if it succeeded.
    pub fn call(&self, to: Address, input: &[u8], output: Option<&[u8]>) -> Option<Decoded> {
        let decoded = |item: &Item, arguments| Decoded {
            name: item.name().to_owned(),
            arguments,
            results: output.and_then(|output| item.results(output)),
        };
        let own = self.own(Some(to));
        if let Some(item) = own.iter().find_map(|abi| abi.function(input)) {
            return Some(decoded(item, item.arguments(input)));
        }
        self.abis(None, self.project.declaring(input))
            .chain(published::declaring(input))
            .find_map(|abi| {
                let item = abi.function(input)?;
                let arguments = item.arguments(input);
                // Lists of transactions have only the selector.
                (arguments.is_some() || input.len() == 4).then(|| decoded(item, arguments))
            })
    }

    /// Decodes the revert data of a contract.
    pub fn failure(&self, of: Option<Address>, data: &Bytes) -> Cause {
        let plain = Cause::of_revert(data);
        if !matches!(plain, Cause::UnknownError(_)) {
            return plain;
        }

        let contract = of.and_then(|address| self.contract(address));
        let mut abis = self.abis(of, self.project.declaring(data));
        abis.find_map(|abi| abi.cause(data))
            .or_else(|| error_beyond_abis(contract, data))
            .unwrap_or(plain)
    }

    /// Decodes a log.
    pub fn event(&self, emitter: Address, log: &LogData) -> Option<Decoded> {
        let (item, arguments) = self
            .abis(Some(emitter), self.project.contracts())
            .find_map(|abi| abi.event(log))?;
        Some(Decoded {
            name: item.name().to_owned(),
            arguments: Some(arguments),
            results: None,
        })
    }
}
