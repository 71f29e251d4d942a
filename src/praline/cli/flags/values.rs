//! Converts flags whose values differ from those of their keys.

use crate::node::clock;
use alloy::primitives::{U256, utils::format_ether};
use praline_chain::accounts::GANACHE_MNEMONIC;
use praline_chain::accounts::{
    mnemonic_from_entropy, mnemonic_from_ganache_seed, mnemonic_from_seed,
};
use toml::{Table, Value};

/// The value for a key.
pub(super) enum Given {
    /// The text of the user, or its translation.
    Text(String),
    Value(Value),
}

/// Converts the text of a flag to the value of its key.
pub(super) fn given(flag: &str, text: &str) -> Result<Given, String> {
    let text = match flag {
        "account" => return accounts(text).map(Given::Value),
        "block-time" => milliseconds(text)?,
        "chain-id" | "fork-chain-id"
            if let Ok(chain) = text.parse::<alloy_chains::NamedChain>() =>
        {
            u64::from(chain).to_string()
        }
        "deterministic" => GANACHE_MNEMONIC.to_owned(),
        "fork-url" => super::endpoints::resolve(text).map_err(|error| error.to_string())?,
        "networks" => return networks(text).map(Given::Value),
        "mnemonic-random" => random_phrase(text)?,
        "mnemonic-seed-unsafe" => {
            let seed = text.parse().or(Err("the seed is not a number"))?;
            mnemonic_from_seed(seed).map_err(|error| error.to_string())?
        }
        "seed" => mnemonic_from_ganache_seed(text).map_err(|error| error.to_string())?,
        _ => text.to_owned(),
    };
    Ok(Given::Text(text))
}

/// Generates a mnemonic with this number of words.
pub(in crate::cli) fn random_phrase(words: &str) -> Result<String, String> {
    let refuse = || format!("a phrase has 12, 15, 18, 21 or 24 words, not {words}");
    let count: usize = words.parse().map_err(|_| refuse())?;
    if !(12..=24).contains(&count) || !count.is_multiple_of(3) {
        return Err(refuse());
    }
    let entropy: [u8; 32] = clock::random_bytes().map_err(|error| error.to_string())?;
    // In BIP-39, three words encode 32 bits of entropy and one of checksum.
    mnemonic_from_entropy(&entropy[..count / 3 * 4]).map_err(|_| refuse())
}

/// Reads pairs of a private key and its balance in wei, as ganache takes them.
fn accounts(text: &str) -> Result<Value, String> {
    let words: Vec<&str> = text.split([',', ' ']).collect();
    let accounts = words.chunks(2).map(|pair| {
        let [key, wei] = pair else {
            let problem =
                "the balance is missing; write the private key, a comma, and the balance in wei";
            return Err(problem.to_owned());
        };
        let balance = match wei.strip_prefix("0x") {
            Some(digits) => U256::from_str_radix(digits, 16),
            None => U256::from_str_radix(wei, 10),
        };
        // The text may be the next key, so the message leaves it out.
        let balance = balance.or(Err("a key is not followed by a number of wei"))?;
        let mut account = Table::new();
        account.insert("private_key".to_owned(), (*key).into());
        account.insert("balance_ether".to_owned(), format_ether(balance).into());
        Ok(Value::Table(account))
    });
    accounts.collect::<Result<Vec<_>, _>>().map(Value::Array)
}

/// Reads `NAME=URL`, with commas between several. A part without a name continues the URLs before it.
fn networks(text: &str) -> Result<Value, String> {
    let mut networks = Vec::<(String, String)>::new();
    for part in text.split(',') {
        match (
            part.split_once('=')
                .filter(|(name, url)| !name.contains('/') && url.contains("://")),
            networks.last_mut(),
        ) {
            (Some((name, url)), _) => networks.push((name.to_owned(), url.to_owned())),
            (None, Some((_, urls))) => urls.extend([",", part]),
            (None, None) => {
                return Err(
                    "write a name, `=` and a URL, as in base=https://base.example".to_owned(),
                );
            }
        }
    }
    Ok(Value::Table(
        networks
            .into_iter()
            .map(|(name, urls)| (name, urls.into()))
            .collect(),
    ))
}

/// Reads seconds with decimals. 0 means automine, as in ganache.
fn milliseconds(text: &str) -> Result<String, String> {
    let refuse = || format!("`{text}` is not a number of seconds from 0 to 1000000000");
    let text = text.strip_suffix('s').unwrap_or(text);
    let (whole, decimals) = text.split_once('.').unwrap_or((text, "0"));
    let is_number = |part: &str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit());
    if !is_number(whole) || !is_number(decimals) || decimals.len() > 3 {
        return Err(refuse());
    }
    let whole: u64 = whole.parse().map_err(|_| refuse())?;
    let thousandths: u64 = format!("{decimals:0<3}").parse().map_err(|_| refuse())?;
    match whole
        .checked_mul(1000)
        .and_then(|ms| ms.checked_add(thousandths))
    {
        Some(ms) if ms <= 1_000_000_000_000 => Ok(ms.to_string()),
        _ => Err(refuse()),
    }
}
