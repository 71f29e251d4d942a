//! Formats a call to the console as a line, as Hardhat and anvil print it.
//!
//! The functions are those of Hardhat's `console.sol`: `log` with up to four values of `uint256`, `string`, `bool` and
//! `address`, and one function for each other type. Old versions have `uint` and `int` in their signatures, so each
//! function has two selectors. If the first value is a string, it is a format (`%s`, `%d`, `%i`, `%o`, `%x`, `%%`) as
//! in Node's `util.format`, with forge-std's `%e` and `%18e`.

use alloy::{
    dyn_abi::{DynSolType, DynSolValue},
    primitives::{U256, hex, keccak256},
};
use std::{collections::HashMap, fmt::Write as _, iter::Peekable, sync::LazyLock};

/// The most values of one call.
const MAX_VALUES: usize = 4;

static FUNCTIONS: LazyLock<HashMap<[u8; 4], Vec<DynSolType>>> = LazyLock::new(functions);

/// Returns the line of a call, or `None` if the input is no call of the console's functions.
pub fn format_call(input: &[u8]) -> Option<String> {
    Some(line(&decode_call(input)?))
}

/// Returns the arguments of a call to the console, each as its Solidity type and its text.
pub fn arguments_of_call(input: &[u8]) -> Option<Vec<(String, String)>> {
    let described = |value: &DynSolValue| Some((value.sol_type_name()?.into_owned(), plain(value)));
    decode_call(input)?.iter().map(described).collect()
}

fn decode_call(input: &[u8]) -> Option<Vec<DynSolValue>> {
    let (selector, data) = input.split_first_chunk::<4>()?;
    let types = FUNCTIONS.get(selector)?;
    let values = DynSolType::Tuple(types.clone())
        .abi_decode_params(data)
        .ok()?;
    Some(values.as_fixed_seq()?.to_vec())
}

fn functions() -> HashMap<[u8; 4], Vec<DynSolType>> {
    let plain = [
        DynSolType::Uint(256),
        DynSolType::String,
        DynSolType::Bool,
        DynSolType::Address,
    ];
    let mut functions = HashMap::new();
    let mut lists: Vec<Vec<DynSolType>> = vec![Vec::new()];
    let mut first = 0;
    for _ in 0..MAX_VALUES {
        let last = lists.len();
        for index in first..last {
            for kind in &plain {
                let mut longer = lists[index].clone();
                longer.push(kind.clone());
                lists.push(longer);
            }
        }
        first = last;
    }
    lists.push(vec![DynSolType::Int(256)]);
    lists.push(vec![DynSolType::String, DynSolType::Int(256)]);
    for list in lists {
        add(&mut functions, "log", &list);
    }
    let mut named = vec![
        ("Int".to_owned(), DynSolType::Int(256)),
        ("Uint".to_owned(), DynSolType::Uint(256)),
        ("String".to_owned(), DynSolType::String),
        ("Bool".to_owned(), DynSolType::Bool),
        ("Address".to_owned(), DynSolType::Address),
        ("Bytes".to_owned(), DynSolType::Bytes),
    ];
    named.extend((1..=32).map(|size| (format!("Bytes{size}"), DynSolType::FixedBytes(size))));
    for (name, value) in named {
        add(
            &mut functions,
            &format!("log{name}"),
            std::slice::from_ref(&value),
        );
        add(&mut functions, "log", &[value]);
    }
    functions
}

/// Adds a function by its selector and by that of its old signature.
fn add(functions: &mut HashMap<[u8; 4], Vec<DynSolType>>, name: &str, types: &[DynSolType]) {
    let names: Vec<_> = types.iter().map(DynSolType::sol_type_name).collect();
    let signature = format!("{name}({})", names.join(","));
    let old = signature.replace("int256", "int");
    for signature in [signature, old] {
        let hash = keccak256(signature);
        functions.insert([hash[0], hash[1], hash[2], hash[3]], types.to_vec());
    }
}

fn line(values: &[DynSolValue]) -> String {
    let mut values = values.iter().peekable();
    let mut out = String::new();
    if let Some(DynSolValue::String(format)) = values.peek() {
        values.next();
        if values.peek().is_none() {
            return format.clone();
        }
        fill(&mut out, format, &mut values);
        for value in values {
            let _ = write!(out, " {}", plain(value));
        }
        return out;
    }
    for (index, value) in values.enumerate() {
        let space = if index == 0 { "" } else { " " };
        // Writing to a String cannot fail.
        let _ = write!(out, "{space}{}", plain(value));
    }
    out
}

/// Replaces the specifiers of a format by values; specifiers without a value are kept.
fn fill<'a>(
    out: &mut String,
    format: &str,
    values: &mut Peekable<impl Iterator<Item = &'a DynSolValue>>,
) {
    let mut rest = format.chars().peekable();
    while let Some(character) = rest.next() {
        if character != '%' {
            out.push(character);
            continue;
        }
        let Some(specifier) = rest.peek().copied() else {
            out.push('%');
            break;
        };
        if specifier == '%' {
            rest.next();
            out.push('%');
        } else if matches!(specifier, 's' | 'd' | 'i' | 'o' | 'x')
            && let Some(value) = values.next()
        {
            rest.next();
            out.push_str(&format_value(value, specifier));
        } else if let Some((decimals, length)) = exponential(rest.clone())
            && let Some(value) = values.next()
        {
            rest.nth(length - 1);
            out.push_str(&scaled(value, decimals));
        } else {
            out.push('%');
        }
    }
}

/// Reads `e` or `18e` after a percent sign. Returns the decimals, up to 255, and the number of characters.
fn exponential(mut rest: impl Iterator<Item = char> + Clone) -> Option<(Option<u8>, usize)> {
    let digits: String = rest
        .clone()
        .take(3)
        .take_while(char::is_ascii_digit)
        .collect();
    let decimals = (!digits.is_empty()).then(|| digits.parse::<u8>());
    let decimals = decimals.transpose().ok()?;
    (rest.nth(digits.len())? == 'e').then_some((decimals, digits.len() + 1))
}

/// Returns a number divided by a power of ten, or else in scientific notation, without rounding.
fn scaled(value: &DynSolValue, decimals: Option<u8>) -> String {
    let (sign, digits) = match value {
        DynSolValue::Uint(number, _) => ("", number.to_string()),
        DynSolValue::Int(number, _) if number.is_negative() => {
            ("-", number.unsigned_abs().to_string())
        }
        DynSolValue::Int(number, _) => ("", number.to_string()),
        _ => return "NaN".to_owned(),
    };
    let places = decimals.map_or(digits.len() - 1, usize::from);
    let digits = format!("{digits:0>width$}", width = places + 1);
    let (whole, fraction) = digits.split_at(digits.len() - places);
    let fraction = fraction.trim_end_matches('0');
    let point = if fraction.is_empty() { "" } else { "." };
    let exponent = decimals.map_or_else(|| format!("e{places}"), |_| String::new());
    format!("{sign}{whole}{point}{fraction}{exponent}")
}

fn format_value(value: &DynSolValue, specifier: char) -> String {
    match (specifier, value) {
        ('o', DynSolValue::String(text)) => format!("'{text}'"),
        ('d' | 'i', DynSolValue::Bool(flag)) => u8::from(*flag).to_string(),
        ('d' | 'i', DynSolValue::Address(address)) => {
            U256::from_be_slice(address.as_slice()).to_string()
        }
        ('d' | 'i', DynSolValue::String(_)) => "NaN".to_owned(),
        ('x', DynSolValue::Uint(number, _)) => format!("{number:#x}"),
        ('x', DynSolValue::Int(number, _)) => format!("{number:#x}"),
        ('x', DynSolValue::Bool(flag)) => format!("{:#x}", u8::from(*flag)),
        ('x', DynSolValue::String(text)) => hex::encode_prefixed(text),
        _ => plain(value),
    }
}

fn plain(value: &DynSolValue) -> String {
    match value {
        DynSolValue::String(text) => text.clone(),
        DynSolValue::Bool(flag) => flag.to_string(),
        DynSolValue::Address(address) => address.to_string(),
        DynSolValue::Uint(number, _) => number.to_string(),
        DynSolValue::Int(number, _) => number.to_string(),
        DynSolValue::Bytes(bytes) => hex::encode_prefixed(bytes),
        DynSolValue::FixedBytes(word, size) => {
            hex::encode_prefixed(&word[..(*size).min(word.len())])
        }
        other => format!("{other:?}"),
    }
}

#[cfg(test)]
mod tests;
