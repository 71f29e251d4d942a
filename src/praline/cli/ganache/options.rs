//! Reads the table of ganache's options, which the command line, the npm package and the manual share.

use serde::Deserialize;
use std::sync::LazyLock;

/// One option of ganache 7 or ganache-cli 6. `src/npm/lib/options.cjs` describes the fields that only JavaScript reads.
#[derive(Debug, Deserialize)]
pub(in crate::cli) struct GanacheOption {
    /// The name with its group, such as `chain.time`.
    pub(in crate::cli) name: &'static str,
    #[serde(rename = "type")]
    pub(in crate::cli) kind: Kind,
    /// Praline's flag. An option without one exists only in JavaScript.
    pub(in crate::cli) flag: Option<&'static str>,
    /// Other names on the command line.
    #[serde(default)]
    pub(in crate::cli) aliases: Vec<&'static str>,
    /// The short flag, if its value needs a conversion.
    pub(in crate::cli) short: Option<char>,
    /// The text before the value of a header.
    #[serde(default)]
    pub(in crate::cli) prefix: &'static str,
    /// The reason why the option has no effect.
    pub(in crate::cli) ignored: Option<&'static str>,
    /// The value of an ignored option that describes what Praline does anyway.
    pub(in crate::cli) unless: Option<&'static str>,
    /// The reason why the option is an error.
    pub(in crate::cli) refused: Option<&'static str>,
    /// The config keys that JavaScript sets, which must be those of the flag.
    #[cfg(test)]
    pub(in crate::cli) keys: Option<Vec<&'static str>>,
    /// The names without a group in JavaScript.
    #[cfg(test)]
    #[serde(default)]
    pub(in crate::cli) flat: Vec<&'static str>,
}

/// The type of an option's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(in crate::cli) enum Kind {
    Switch,
    /// A switch that means the opposite of Praline's flag.
    Opposite,
    /// Any number of values after one flag.
    #[serde(alias = "headers")]
    List,
    /// The value of one header of upstream requests.
    Header,
    /// A number of blocks before the newest one.
    Depth,
    /// A number, which may have an exponent.
    #[serde(alias = "ether")]
    Integer,
    Time,
    /// A BIP-32 path, in which ganache also accepts commas.
    Path,
    /// A host, which must be an IP address here.
    Host,
    /// A value that Praline's flag reads as it is.
    #[serde(other)]
    Plain,
}

/// The options, followed by the flags that only ganache's command has.
pub(in crate::cli) static OPTIONS: LazyLock<Vec<GanacheOption>> = LazyLock::new(|| {
    let of_command = r#"[
        {"name": "noVMErrorsOnRPCResponse", "type": "opposite", "flag": "vm-errors-on-rpc-response"},
        {"name": "detach", "type": "switch", "flag": "detach", "aliases": ["😈"]},
        {"name": "mem", "type": "switch", "flag": "mem", "ignored": "`/metrics` reports the use of memory"}
    ]"#;
    let tables = [
        include_str!("../../../npm/lib/ganache-options.json"),
        of_command,
    ];
    let read =
        |table| serde_json::from_str::<Vec<_>>(table).expect("the tests read the same constant");
    tables.into_iter().flat_map(read).collect()
});

impl GanacheOption {
    /// Returns the option's names on the command line.
    pub(in crate::cli) fn spellings(&self) -> impl Iterator<Item = &'static str> {
        let names = std::iter::once(self.name).chain(self.aliases.iter().copied());
        names.filter(|_| self.flag.is_some())
    }
}
