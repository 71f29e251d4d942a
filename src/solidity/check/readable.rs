//! Adds a unit, an exponent or a distance in time to numbers that are hard to compare.

use super::{CheckedValue, Origin, Site};
use crate::{
    Cause, Narrative, Unit, Value,
    decode::text::{amount, is_amount},
};
use alloy::primitives::U256;

/// Numbers below this are easier to read as they are.
const SMALL: u64 = 10_000;
const DURATIONS: [(u64, &str); 5] = [
    (31_557_600, "year"),
    (86_400, "day"),
    (3_600, "hour"),
    (60, "minute"),
    (1, "second"),
];

/// Annotates the operands of one instruction, and their inputs. Only the two sides of a comparison
/// are certain to have one unit.
pub(super) fn annotate(values: &mut [CheckedValue], site: &Site<'_>, names: &Narrative<'_>) {
    let is_large = |value: &CheckedValue| {
        value.word >= U256::from(SMALL) && value.text.bytes().all(|byte| byte.is_ascii_digit())
    };
    if !values.iter().any(is_large) {
        return;
    }

    let is_compared = |value: &CheckedValue| !value.is_input && site.panic().is_none();
    let compared = || values.iter().filter(|value| is_compared(value));
    let now = compared()
        .find(|value| value.name == "block.timestamp")
        .map(|value| value.word);
    let is_ether = compared().any(|value| {
        value.name == "msg.value"
            || (matches!(value.origin, Origin::Account) && value.name.ends_with(".balance"))
    });
    let token = compared()
        .any(|value| is_token_amount(value, site, names))
        .then(|| names.decoder.unit(site.operations.account));

    for value in values.iter_mut().filter(|value| is_large(value)) {
        let specific = match (now, &token) {
            _ if value.word == U256::MAX => Some("max".to_owned()),
            _ if !is_compared(value) => None,
            (Some(now), _) => distance(value.word, now),
            _ if is_ether => ether(value.word),
            (_, token) => token.as_ref().and_then(|unit| amount(value.word, unit)),
        };
        value.readable = specific.or_else(|| exponent(&value.text));
    }
}

/// Returns whether the error or the called function shows that a value is an amount of its token.
fn is_token_amount(value: &CheckedValue, site: &Site<'_>, names: &Narrative<'_>) -> bool {
    let is_among = |item: &str, arguments: &[crate::Argument]| {
        arguments.iter().any(|argument| {
            is_amount(item, &argument.param)
                && matches!(&argument.value, Value::Number(digits) if *digits == value.text)
        })
    };
    let is_argument = || {
        let called = names
            .decoder
            .call(site.operations.account, &site.frame.input, None);
        called.is_some_and(|called| is_among(&called.name, &called.arguments.unwrap_or_default()))
    };
    matches!(site.cause, Cause::CustomError { name, arguments } if is_among(name, arguments))
        || (matches!(value.origin, Origin::Argument) && is_argument())
}

pub(super) fn ether(wei: U256) -> Option<String> {
    let unit = Unit {
        symbol: Some("ETH".to_owned()),
        decimals: Some(18),
    };
    amount(wei, &unit).filter(|_| wei >= U256::from(1_000_000_000_000_u64))
}

fn distance(time: U256, now: U256) -> Option<String> {
    let seconds = u64::try_from(time.abs_diff(now)).ok()?;
    let (length, unit) = DURATIONS
        .into_iter()
        .find(|(length, _)| seconds >= 2 * length - 1)?;
    let count = seconds.saturating_add(length / 2) / length;
    let span = format!("{count} {unit}{}", if count == 1 { "" } else { "s" });
    Some(if time > now {
        format!("in {span}")
    } else {
        format!("{span} ago")
    })
}

/// Returns `1.5e18` for a number that is longer than a timestamp.
fn exponent(digits: &str) -> Option<String> {
    let rest = digits.get(5..).filter(|_| digits.len() > 10)?;
    let mantissa = format!("{}.{}", &digits[..1], &digits[1..5]);
    let about = if rest.bytes().all(|digit| digit == b'0') {
        ""
    } else {
        "~"
    };
    Some(format!(
        "{about}{}e{}",
        mantissa.trim_end_matches('0').trim_end_matches('.'),
        digits.len() - 1
    ))
}
