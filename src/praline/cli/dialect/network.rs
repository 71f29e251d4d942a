//! Reads a `--hardfork` that also names a network, such as `optimism:Isthmus` or just `isthmus`.

use super::split;
use praline_chain::l2::FamilyName;
use std::ffi::OsString;

/// The upgrades of the OP Stack and of Base, with the hardfork of Ethereum whose EVM they have.
const OP_UPGRADES: [(&str, &str); 5] = [
    ("bedrock regolith", "paris"),
    ("canyon", "shanghai"),
    ("ecotone fjord granite holocene", "cancun"),
    ("isthmus jovian interop", "prague"),
    ("karst azul beryl cobalt", "osaka"),
];

/// Replaces such a value with one of Ethereum's hardforks, and names its network with `--network`.
pub(super) fn split_hardfork(words: &mut Vec<OsString>, warnings: &mut Vec<String>) {
    let Some((flag_words, typed)) = value_of(words, &["--hardfork", "-k"]) else {
        return;
    };
    let typed = typed.to_lowercase();
    let (prefix, name) = match typed.split_once(':') {
        // Anything else may be a URL with a key, which the error can only hide while it is whole.
        Some((prefix, name)) if prefix.parse::<FamilyName>().is_ok() => (Some(prefix), name),
        _ => (None, typed.as_str()),
    };
    let evm = OP_UPGRADES
        .iter()
        .find(|(upgrades, _)| upgrades.split(' ').any(|upgrade| upgrade == name))
        .map(|(_, evm)| *evm);
    let Some(network) = prefix.or(evm.and(Some("optimism"))) else {
        return;
    };
    if let Some(evm) = evm
        && name != "isthmus"
    {
        warnings.push(format!(
            "`--hardfork {typed}` selects the EVM of {evm}; L1 fees follow Isthmus, or the forked \
             network"
        ));
    }

    let chosen_network = if words.iter().any(|word| word == "--optimism") {
        Some("optimism")
    } else {
        value_of(words, &["--network"]).map(|(_, value)| value)
    };
    let mut rewritten = vec![format!("--hardfork={}", evm.unwrap_or(name))];
    match chosen_network {
        None => rewritten.insert(0, format!("--network={network}")),
        Some(chosen) if chosen.parse::<FamilyName>() != network.parse() => warnings.push(format!(
            "`--hardfork {typed}` belongs to another network than {chosen}, whose rules apply"
        )),
        Some(_) => {}
    }
    words.splice(flag_words, rewritten.into_iter().map(OsString::from));
}

/// Returns the positions of a flag's words, and its value.
fn value_of<'a>(
    words: &'a [OsString],
    names: &[&str],
) -> Option<(std::ops::RangeInclusive<usize>, &'a str)> {
    words
        .iter()
        .enumerate()
        .find_map(|(at, word)| match split(word.to_str()?) {
            (name, _) if !names.contains(&name) => None,
            (_, Some(attached)) => Some((at..=at, attached)),
            (_, None) => Some((at..=at + 1, words.get(at + 1)?.to_str()?)),
        })
}
