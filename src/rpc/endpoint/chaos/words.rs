//! Defines the keywords in a provider's options, shared by the node and the Rust client.

use serde::{Serialize, Serializer};

/// Defines enums whose variants are strings in JSON.
macro_rules! words {
    ($($(#[$meta:meta])* $name:ident { $($(#[$about:meta])* $variant:ident = $word:literal,)* })*) => {$(
        $(#[$meta])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum $name {
            $($(#[$about])* $variant,)*
        }

        impl $name {
            pub(super) const NAMES: &[(&str, Self)] = &[$(($word, Self::$variant)),*];

            pub(super) fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $word,)*
                }
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.name())
            }
        }
    )*};
}

words! {
    /// A set of faults.
    #[non_exhaustive]
    Profile {
        /// Backends at different heights, which silently omit logs.
        LoadBalanced = "load-balanced",
        /// Tight limits, and latency.
        FreeTier = "free-tier",
        /// All faults of responses, sockets and transactions.
        Hostile = "hostile",
        /// geth's limits.
        Geth = "geth",
        /// Alchemy's limits and error messages.
        Alchemy = "alchemy",
        /// Infura's limits and error messages.
        Infura = "infura",
    }

    /// The provider whose errors are imitated.
    #[derive(Default)]
    #[non_exhaustive]
    Dialect {
        /// geth behind a proxy.
        #[default]
        Geth = "geth",
        /// Alchemy.
        Alchemy = "alchemy",
        /// Infura.
        Infura = "infura",
    }

    /// The response to `eth_getLogs` for blocks that a backend does not have yet.
    #[derive(Default)]
    PastHead {
        /// An error, as at the plain URL.
        #[default]
        Error = "error",
        /// The logs that the backend has, with no indication that others are missing.
        Empty = "empty",
    }

    /// A fault that `chaos_next` can schedule.
    #[non_exhaustive]
    Fault {
        /// Status 429.
        RateLimit = "rateLimit",
        /// Status 503.
        Error = "error",
        /// No response for two minutes.
        Hang = "hang",
        /// A read is served by the backend with the largest lag.
        Behind = "behind",
        /// The client gets a transaction's hash, but the transaction is dropped.
        Lose = "lose",
        /// A transaction is accepted, and the client gets an error.
        FailAfterAccept = "failAfterAccept",
        /// The subscriptions of a socket end without a message.
        Mute = "mute",
        /// A socket with subscriptions is closed.
        Close = "close",
        /// A reorg after the next block.
        Reorg = "reorg",
    }
}
