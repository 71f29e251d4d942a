//! Names refused origins and hosts in the terminal, with the flag that admits them. A page cannot
//! read a refusal, and a wallet rarely shows one.

use crate::server::shared::Shared;
use hyper::{HeaderMap, header};
use parking_lot::Mutex;
use std::collections::BTreeSet;

/// The number of origins, and that of hosts, that the terminal names. One site can have endless
/// subdomains.
const NAMED_MAX: usize = 32;
/// The length of the longest origin that a browser sends: a scheme, a DNS name and a port.
const VALUE_BYTES_MAX: usize = 300;

/// The values that the terminal has named.
type Named = BTreeSet<Vec<u8>>;

// All members of a process share one terminal.
static ORIGINS: Mutex<Named> = Mutex::new(BTreeSet::new());
static HOSTS: Mutex<Named> = Mutex::new(BTreeSet::new());

/// A header by which a request can be refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refused {
    Origin,
    Host,
}

/// Prints a line about a refused request, unless its origin or its host has had one.
pub(super) fn report(refused: Refused, headers: &HeaderMap, shared: &Shared) {
    let (value, named) = match refused {
        Refused::Origin => {
            let origin = headers.get(header::ORIGIN);
            (origin.map_or(&[][..], |origin| origin.as_bytes()), &ORIGINS)
        }
        Refused::Host => {
            let name = super::client::host_name(super::client::host(headers));
            (name.as_bytes(), &HOSTS)
        }
    };
    let warning = first_warning(refused, value, &mut named.lock());
    if let Some(warning) = warning {
        shared.main().node.on_request.refused(&warning);
    }
}

/// Returns the warning about a value, unless it is among those that were `named` before.
fn first_warning(refused: Refused, value: &[u8], named: &mut Named) -> Option<String> {
    let value = &value[..value.len().min(VALUE_BYTES_MAX)];
    if named.len() > NAMED_MAX || !named.insert(value.to_vec()) {
        return None;
    }
    let (subject, flag, others) = match refused {
        Refused::Origin => (
            "a web page",
            "--allow-origin",
            "web pages of further origins",
        ),
        Refused::Host => (
            "a request for an unknown host name",
            "--allowed-hosts",
            "requests for further host names",
        ),
    };
    if named.len() > NAMED_MAX {
        return Some(format!("refused {others}, which are not listed"));
    }

    // A host name may contain `$(`, and users paste the flag into a shell.
    let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b":/.-_".contains(byte);
    let shown = value.escape_ascii();
    Some(if refused == Refused::Origin && value == b"null" {
        "refused a web page without an origin, such as a local file; serve it from localhost, or \
         pass `--allow-origin null`, which also admits the sandboxed frames of any site"
            .to_owned()
    } else if value.iter().all(is_plain) && !value.starts_with(b"-") {
        format!("refused {subject}; if you trust it, pass `{flag} {shown}`")
    } else {
        format!("refused {subject}, \"{shown}\"; if you trust it, name it with `{flag}`")
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_value_is_named_once_and_never_as_a_command() {
        for (refused, flag, start) in [
            (Refused::Origin, "--allow-origin", "https://"),
            (Refused::Host, "--allowed-hosts", ""),
        ] {
            let mut named = Named::new();
            let mut warning = |name: &str| {
                first_warning(refused, format!("{start}{name}").as_bytes(), &mut named)
            };
            let first = warning("app.example").unwrap();
            assert!(first.ends_with(&format!("`{flag} {start}app.example`")));
            assert_eq!(warning("app.example"), None);
            let hostile = warning("$(id).example").unwrap();
            assert!(hostile.ends_with(&format!("`{flag}`")));

            let more = (0..100).filter_map(|number| warning(&format!("{number}.example")));
            assert_eq!(more.count(), NAMED_MAX - 1);
        }
    }
}
