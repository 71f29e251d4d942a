//! Gives errors the codes and texts of the imitated node, where they depend on the method or on its parameters.
//! `protocol/error` has those that follow from the error alone.

use super::Exchange;
use crate::protocol::error::{ErrorProfile, RpcError};
use jsonrpsee::types::error::{
    CALL_EXECUTION_FAILED_CODE as INPUT, INTERNAL_ERROR_CODE as INTERNAL,
    INVALID_PARAMS_CODE as PARAMS, PARSE_ERROR_CODE as PLAIN,
};

/// The methods (none stands for all), the beginning of Praline's message, and the other node's code and message.
///
/// Each `{}` in Praline's message matches any text, which the other message inserts with `{0}` or `{1}`. [`variable`]
/// has the other names in braces.
pub(super) type Wording = (&'static [&'static str], &'static str, i32, &'static str);

const RAW: &[&str] = &["eth_sendRawTransaction"];
const AT_A_BLOCK: &[&str] = &[
    "eth_call",
    "eth_estimateGas",
    "eth_getBalance",
    "eth_getCode",
    "eth_getTransactionCount",
];
const ACCOUNT_CHEATS: &[&str] = &[
    "hardhat_setBalance",
    "hardhat_setCode",
    "hardhat_setNonce",
    "hardhat_setStorageAt",
];
const TIME_CHEATS: &[&str] = &["evm_increaseTime", "evm_mine", "evm_setNextBlockTimestamp"];

const NO_FEE_MARKET: &str = "EIP-1559 style fee params (maxFeePerGas or maxPriorityFeePerGas) received but they are not supported by the current hardfork.";
const NO_ACCESS_LISTS: &str = "Access list received but is not supported by the current hardfork.";

const UNKNOWN_BLOCK: &str = "block {} not found";
const OUT_OF_RANGE: &str = "BlockOutOfRangeError: block height is {head} but requested was {block}";
const NO_FUNDS: &str = "Insufficient funds for gas * price + value";
const NOT_FOUND: i32 = -32001;
const REJECTED: i32 = -32003;

#[rustfmt::skip]
const OF_ANVIL: &[Wording] = &[
    (&["debug_traceBlockByNumber", "debug_traceBlockByHash", "debug_accountInfoAt", "trace_blockOpcodeGas"], UNKNOWN_BLOCK, NOT_FOUND, "Resource not found"),
    (&["ots_getBlockDetails", "ots_getBlockDetailsByHash", "debug_getRawHeader", "debug_getRawBlock"], "header not found", NOT_FOUND, "Resource not found"),
    (&["ots_getInternalOperations"], "transaction not found", INTERNAL, "Required data unavailable"),
    (&["debug_traceCall"], UNKNOWN_BLOCK, PARAMS, OUT_OF_RANGE),
    (&["eth_simulateV1"], "err: intrinsic gas too low", INPUT, "intrinsic gas too high -- CallGasCostMoreThanGasLimit"),
    (&["eth_simulateV1"], "err: insufficient funds", REJECTED, NO_FUNDS),
    (&[], "header not found", PARAMS, OUT_OF_RANGE),
];

#[rustfmt::skip]
const OF_HARDHAT: &[Wording] = &[
    (RAW, "invalid chain id for signer: have {} want {}", PARAMS, "{wrong chain} The expected chainId is {1}"),
    (&[], "chainId does not match node's (have={}, want={})", PARAMS, "Invalid chainId {0} provided, expected {1} instead."),
    (RAW, "transaction type not supported: type 2", PARAMS, "Trying to send an EIP-1559 transaction but they are not supported by the current hard fork."),
    (&[], "transaction type not supported: type 2", PARAMS, NO_FEE_MARKET),
    (&[], "Eip1559 is not supported", PARAMS, NO_FEE_MARKET),
    (&[], "transaction type not supported: type 1", PARAMS, NO_ACCESS_LISTS),
    (&[], "Eip2930 is not supported", PARAMS, NO_ACCESS_LISTS),
    (RAW, "invalid sender: invalid transaction v, r, s", PARAMS, "Invalid Signature"),
    (&["eth_signTypedData_v4"], "invalid argument 1: not typed data: {}", PARAMS, "The message parameter is an invalid JSON: {0}"),
    (&[], "max initcode size exceeded: code size {}, limit {}", PARAMS, "Trying to send a deployment transaction whose init code length is {0}. The max length allowed by EIP-3860 is {1}."),
    (AT_A_BLOCK, "header not found", INPUT, "Received invalid block tag {block}. Latest block number is {head}"),
    (&["eth_feeHistory"], "request beyond head block: requested {}, head {}", INPUT, "Received invalid block tag {0}. Latest block number is {1}"),
    (&["eth_call"], "account {} has both 'state'", INPUT, "The properties 'state' and 'stateDiff' cannot be used simultaneously when configuring the state override set passed to the eth_call method."),
    (&["debug_traceTransaction"], "transaction not found", INPUT, "Unable to find a block containing transaction {first}"),
    (&["eth_getStorageAt"], "invalid hex in storage key", PARAMS, "Storage slot argument must be a valid hexadecimal, got '{second}'"),
    (&["evm_setBlockGasLimit"], "block gas limit cannot be 0", INPUT, "Block gas limit must be greater than 0"),
    (TIME_CHEATS, "invalid argument 0: {}", PARAMS, "Timestamp must be a non-negative number not exceeding 2^64 - 1: {0}"),
    (ACCOUNT_CHEATS, "invalid argument 0", PARAMS, "invalid value \"{first}\" supplied to : ADDRESS"),
    (&["hardhat_setCode"], "invalid argument 1", PARAMS, "invalid value \"{second}\" supplied to : DATA"),
    (&["hardhat_setStorageAt"], "invalid argument 1: storage key too long", INPUT, "Storage key must not be greater than or equal to 2^256. Received {second}."),
    (ACCOUNT_CHEATS, "invalid argument 1", PARAMS, "invalid value \"{second}\" supplied to : QUANTITY"),
];

#[rustfmt::skip]
const OF_GANACHE: &[Wording] = &[
    (&["evm_revert"], "missing value for required argument", PLAIN, "invalid snapshotId"),
    (&[], "missing value for required argument", PLAIN, "Incorrect number of arguments. '{method}' requires {arguments}."),
    (&[], "too many arguments", PLAIN, "Incorrect number of arguments. '{method}' requires {arguments}."),
    (&[], "could not decrypt key", PLAIN, "could not decrypt key with given passphrase"),
    (&["eth_call"], "intrinsic gas too low", INPUT, "VM Exception while processing transaction: out of gas"),
    (&["eth_call"], "account {} has both 'state'", PLAIN, "both state and stateDiff overrides specified"),
    (&["eth_feeHistory"], "request beyond head block", PLAIN, "header not found"),
    (&["debug_storageRangeAt"], "transaction index {} out of range for block {}", PLAIN, "transaction index {0} is out of range for block {1}"),
    (&[], "max initcode size exceeded: code size {}, limit {}", INPUT, "Transaction's `data`/`input` field is greater than {1} bytes, which isn't allowed as of EIP-3860. To bypass this restriction set the `--chain.allowUnlimitedInitCodeSize` flag to `true`."),
];

/// The length up to which a message repeats a parameter.
const QUOTED_BYTES_MAX: usize = 200;

pub(super) fn of(profile: ErrorProfile) -> &'static [Wording] {
    match profile {
        ErrorProfile::Geth => &[],
        ErrorProfile::Anvil => OF_ANVIL,
        ErrorProfile::Ganache => OF_GANACHE,
        ErrorProfile::Hardhat => OF_HARDHAT,
    }
}

/// Returns whether a method has not found its block.
pub(super) fn is_unknown_block(error: &RpcError) -> bool {
    error.message() == "header not found" || captures(UNKNOWN_BLOCK, error.message()).is_some()
}

/// Applies the first wording that fits an error.
pub(super) fn reword(exchange: &Exchange<'_>, error: RpcError) -> RpcError {
    let mut of_method = of(exchange.call.node.errors)
        .iter()
        .filter(|(names, ..)| names.is_empty() || names.contains(&exchange.call.method));
    let reworded = of_method.find_map(|(_, pattern, code, template)| {
        let captured = captures(pattern, error.message())?;
        let mut pieces = template.split(['{', '}']);
        let mut message = pieces.next()?.to_owned();
        while let Some((name, text)) = pieces.next().zip(pieces.next()) {
            match name.parse::<usize>() {
                Ok(index) => message.push_str(captured.get(index)?),
                Err(_) => message.push_str(&variable(name, exchange)?),
            }
            message.push_str(text);
        }
        Some(RpcError::worded(*code, message))
    });
    reworded.unwrap_or(error)
}

/// Returns the texts that stand for each `{}`, if the message begins as the pattern does.
fn captures<'m>(pattern: &str, message: &'m str) -> Option<Vec<&'m str>> {
    let mut literals = pattern.split("{}");
    let mut rest = message.strip_prefix(literals.next()?)?;
    let mut captured = Vec::new();
    for literal in literals {
        let (text, after) = if literal.is_empty() {
            (rest, "")
        } else {
            rest.split_once(literal)?
        };
        captured.push(text);
        rest = after;
    }
    Some(captured)
}

/// Returns the value of a name in a message, or `None` if the request lacks it.
fn variable(name: &str, exchange: &Exchange<'_>) -> Option<String> {
    let quoted = |index| {
        exchange
            .param::<String>(index)
            .filter(|text| text.len() <= QUOTED_BYTES_MAX)
    };
    Some(match name {
        "first" => quoted(0)?,
        "second" => quoted(1)?,
        "block" => {
            let mut parameters = exchange.method.parameters.iter();
            let index =
                parameters.position(|parameter| (parameter.type_name)().contains("BlockId"));
            exchange.param::<u64>(index.unwrap_or(1))?.to_string()
        }
        "head" => exchange
            .call
            .backend
            .local()
            .head()
            .header
            .number
            .to_string(),
        "method" => exchange.call.method.to_owned(),
        "arguments" => {
            let parameters = exchange.method.parameters;
            match (
                parameters
                    .iter()
                    .filter(|parameter| !parameter.is_optional)
                    .count(),
                parameters.len(),
            ) {
                (1, 1) => "exactly 1 argument".to_owned(),
                (least, most) if least == most => format!("exactly {most} arguments"),
                (least, most) => format!("between {least} and {most} arguments"),
            }
        }
        // A typed transaction begins with its type, and a legacy one with the header of an RLP list.
        "wrong chain" if exchange.param::<String>(0)?.starts_with("0x0") => {
            "Trying to send a raw transaction with an invalid chainId.".to_owned()
        }
        "wrong chain" => {
            "Trying to send an incompatible EIP-155 transaction, signed for another chain."
                .to_owned()
        }
        _ => return None,
    })
}
