//! Defines the words in a provider's options, for the node that reads them and the Rust client that writes them.

use serde::{Serialize, Serializer};

/// Defines enums whose variants are words in JSON.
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
        /// Backends at different heights, which leave out logs without an error.
        LoadBalanced = "load-balanced",
        /// Tight limits, and latency.
        FreeTier = "free-tier",
        /// All faults of answers, sockets and transactions.
        Hostile = "hostile",
        /// geth's limits.
        Geth = "geth",
        /// Alchemy's limits and words.
        Alchemy = "alchemy",
        /// Infura's limits and words.
        Infura = "infura",
    }

    /// The provider whose refusals are imitated.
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

    /// The answer to `eth_getLogs` for blocks that a backend does not have yet.
    #[derive(Default)]
    PastHead {
        /// An error, as the node itself gives.
        #[default]
        Error = "error",
        /// The logs that the backend has, without a sign that others are missing.
        Empty = "empty",
    }

    /// A fault that `chaos_next` can order.
    #[non_exhaustive]
    Fault {
        /// Status 429.
        RateLimit = "rateLimit",
        /// Status 503.
        Error = "error",
        /// No answer for two minutes.
        Hang = "hang",
        /// A read meets the backend with the largest lag.
        Behind = "behind",
        /// A transaction gets its hash, and is dropped.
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
