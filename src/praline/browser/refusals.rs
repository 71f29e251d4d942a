//! Names the pages and host names that the page's server and the relay refuse.
//!
//! They admit fewer pages than a node does, because an admitted page can run a member.

use crate::telemetry::Printer;
use parking_lot::Mutex;
use std::collections::BTreeSet;

/// The number of values that the terminal names. One site can have endless subdomains.
const NAMED_MAX: usize = 32;
/// The length of the longest origin that a browser sends.
const VALUE_BYTES_MAX: usize = 300;

/// The rule that a refused client has broken.
pub(super) const RULE: &str = "`praline browser` serves only pages that are opened at localhost";

/// The origins and hosts that the terminal has named.
#[derive(Debug)]
pub(super) struct Refusals {
    printer: Printer,
    named: Mutex<BTreeSet<Vec<u8>>>,
}

impl Refusals {
    pub(super) fn new(printer: Printer) -> Self {
        Self {
            printer,
            named: Mutex::default(),
        }
    }

    /// Prints a line about a refused origin or host, unless it has had one.
    pub(super) fn report(&self, value: &[u8]) {
        let value = &value[..value.len().min(VALUE_BYTES_MAX)];
        let mut named = self.named.lock();
        if named.len() < NAMED_MAX && named.insert(value.to_vec()) {
            let shown = value.escape_ascii();
            self.printer
                .warning(&format!("refused \"{shown}\": {RULE}"));
        }
    }
}
