//! Defines the fault commands for members.
//!
//! *Invariant.* The order of variants and fields is the wire format between members.

use praline_types::MemberId;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The default duration of a fault.
pub const DEFAULT_LIMIT: Duration = Duration::from_mins(1);
/// The longest duration of a fault.
pub const MAX_LIMIT: Duration = Duration::from_hours(1);
/// The longest delay of a message.
pub const MAX_DELAY_MS: u64 = 60_000;

/// A fault of the responses to clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EdgeFault {
    /// HTTP responses have this status and no JSON. WebSocket responses are errors.
    Status(u16),
    /// Responses wait for the end of the fault.
    Hang,
    /// Open `WebSocket`s are closed, and new ones refused.
    CloseWebSockets,
}

/// Starts or ends a fault of one member. Outgoing messages are affected.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum FaultCommand {
    /// Cuts the connections to these members, and replaces an earlier cut.
    Cut {
        /// The members on the other side.
        peers: Vec<MemberId>,
        /// The duration.
        limit_ms: u64,
    },
    /// Delays messages to these members, in order.
    Delay {
        /// The receivers.
        peers: Vec<MemberId>,
        /// The delay.
        delay_ms: u64,
        /// The largest random addition.
        jitter_ms: u64,
        /// The duration.
        limit_ms: u64,
    },
    /// Drops messages to these members.
    Drop {
        /// The receivers.
        peers: Vec<MemberId>,
        /// The number of dropped messages in a thousand.
        per_mille: u16,
        /// The duration.
        limit_ms: u64,
    },
    /// Stops all communication with members and clients. Afterwards the member continues.
    Pause {
        /// The duration.
        limit_ms: u64,
    },
    /// Ends a pause.
    Resume,
    /// Ends the process at once, like SIGKILL.
    Kill,
    /// Changes the responses to clients.
    Edge {
        /// The kind of the fault.
        fault: EdgeFault,
        /// The duration.
        limit_ms: u64,
    },
    /// Serves clients an older chain.
    Lag {
        /// The number of blocks that clients are behind.
        blocks: u64,
        /// The duration.
        limit_ms: u64,
    },
    /// Ends all faults.
    Heal,
    /// Returns the active faults.
    List,
}

/// Why a command is rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FaultError {
    /// The member is not in the config.
    #[error("there is no member `{name}`; the members are {names}")]
    UnknownMember {
        /// The name in the request.
        name: String,
        /// The names of the members.
        names: String,
    },
    /// The member is in two groups of a partition.
    #[error("member `{0}` is in two groups; put it into one")]
    InTwoGroups(String),
    /// The duration is not between 0 and an hour.
    #[error("the duration {0} is not above 0 and up to {max} seconds", max = MAX_LIMIT.as_secs())]
    Limit(String),
    /// The probability is not between 0 and 1.
    #[error("the probability {0} is not between 0 and 1")]
    Probability(String),
    /// The delay is too long.
    #[error("the delay of {0} ms is above the limit of {max} ms", max = MAX_DELAY_MS)]
    Delay(u64),
    /// The HTTP status is not that of an error.
    #[error("the status {0} is not between 400 and 599")]
    Status(u64),
    /// The member did not accept the command.
    #[error(
        "member `{0}` did not accept the command: it is not reachable, or was started without `--allow-faults`"
    )]
    Refused(String),
}
