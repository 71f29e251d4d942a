//! Defines the settings and limits of the consensus.
//!
//! *Invariant.* Every limit of this crate is here or beside the type that enforces it.

use openraft::{Config, SnapshotPolicy};
use praline_types::failpoint::{self, Failpoint};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The maximum read lease in milliseconds, which is the lease of the default timeouts.
const READ_LEASE_MAX_MS: u64 = 200;

/// The maximum size of the entries in one append, in bytes. A larger entry is sent alone.
pub const MAX_APPEND_BYTES: usize = 1 << 20;
/// The maximum size of an entry's payload in bytes. The largest block (EIP-7934: 8 MiB) fits, with its blobs.
pub const MAX_ENTRY_BYTES: usize = 12 << 20;
/// The maximum number of in-flight appends per peer.
pub(super) const APPEND_WINDOW: usize = 64;
/// The maximum size of in-flight entries per peer, in bytes. The last append may exceed it.
pub(super) const APPEND_WINDOW_BYTES: usize = 4 << 20;
/// The timeout of an append to a connected peer. A lost connection ends the wait at once.
pub(super) const APPEND_TIMEOUT: Duration = Duration::from_secs(8);
/// The throughput of the slowest supported network. The timeout of an append grows with its size at this rate.
pub(super) const SLOWEST_BYTES_PER_MS: u64 = 1_000;
/// The maximum number of in-flight snapshot chunks per peer.
pub(super) const SNAPSHOT_WINDOW: usize = 4;
/// The maximum size of a snapshot chunk in bytes.
pub(super) const SNAPSHOT_CHUNK_BYTES: usize = 1 << 20;
/// The timeout of a snapshot chunk. A lost connection ends the wait at once.
pub(super) const SNAPSHOT_CHUNK_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for installing a whole snapshot.
pub(super) const SNAPSHOT_INSTALL_TIMEOUT: Duration = Duration::from_mins(5);

/// The timing and limits of the consensus, equal on all members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsensusConfig {
    /// The cluster's name in logs.
    pub cluster_name: String,
    /// The leader's heartbeat interval in milliseconds.
    pub heartbeat_ms: u64,
    /// The minimum time without a message from the leader before a follower starts an election, in milliseconds.
    pub election_timeout_min_ms: u64,
    /// The maximum election timeout in milliseconds.
    pub election_timeout_max_ms: u64,
    /// The number of entries between two checkpoints. The log before a checkpoint may be purged.
    pub checkpoint_every_entries: u64,
    /// The size of the entries between two checkpoints in bytes, regardless of their number (see `log::compaction`).
    pub checkpoint_every_bytes: u64,
    /// The number of entries that stay in the log before a checkpoint, so that a lagging peer needs no snapshot.
    pub keep_entries: u64,
    /// The maximum number of concurrent proposals on this node.
    pub max_in_flight: usize,
    /// Whether all members run on one machine and share its monotonic clock. If so, the leader may serve reads by lease
    /// (see `leader::lease`).
    pub shared_clock: bool,
    /// Whether a majority of the initial members may start a new cluster. Otherwise all of them must run.
    pub bootstrap_majority: bool,
}

impl Default for ConsensusConfig {
    fn default() -> Self {
        Self {
            cluster_name: "praline".to_owned(),
            heartbeat_ms: 50,
            election_timeout_min_ms: 150,
            election_timeout_max_ms: 300,
            checkpoint_every_entries: 5_000,
            checkpoint_every_bytes: 64 << 20,
            keep_entries: 1_000,
            max_in_flight: 4_096,
            shared_clock: false,
            bootstrap_majority: false,
        }
    }
}

impl ConsensusConfig {
    /// Returns openraft's configuration.
    ///
    /// openraft's follower first waits for the leader's lease (its `election_timeout_max`) and then for a random
    /// timeout. Raft's election timeout, as configured here, is the sum of both. So the lease is half of the configured
    /// maximum, and the random part fills the rest. The minimum may come out higher, because openraft requires a random
    /// part above one heartbeat.
    ///
    /// The minimum of the random part is also the timeout of a vote request. With more than three `members` a vote
    /// takes two round trips (see `network::election`).
    pub(super) fn engine(&self, members: usize) -> Result<Config, openraft::ConfigError> {
        let lease = self.lease_ms();
        let random = self
            .election_timeout_min_ms
            .saturating_sub(lease)
            .max(if members > 3 { lease / 4 * 3 } else { 0 })
            .clamp(self.heartbeat_ms + 1, lease - 1);
        Config {
            cluster_name: self.cluster_name.clone(),
            heartbeat_interval: self.heartbeat_ms,
            election_timeout_min: random,
            election_timeout_max: lease,
            snapshot_policy: SnapshotPolicy::LogsSinceLast(self.checkpoint_every_entries),
            max_in_snapshot_log_to_keep: self.keep_entries,
            // A peer that needs purged entries gets a snapshot. openraft requires a value above the snapshot policy's.
            replication_lag_threshold: self.checkpoint_every_entries + self.keep_entries,
            // Purge in batches, so that purges are rare. The cap keeps the log below twice its configured length.
            purge_batch_size: self.keep_entries.clamp(1, 64),
            max_payload_entries: 1_024,
            max_append_entries: Some(4_096),
            api_channel_size: Some(16_384),
            notification_channel_size: Some(16_384),
            // Commits queue up in this channel while the application spends seconds on one entry.
            state_machine_channel_size: Some(65_536),
            enable_pre_vote: Some(true),
            // The start enables elections once it knows that the log is complete. An only voter would campaign before that.
            enable_elect: false,
            // Followers get each entry as soon as it is queued for the disk, not after the whole batch of commands.
            broadcast_submitted_on_append: Some(true),
            // Keep the backoff short: retries to a stopped member are cheap, and a restarted one is needed at once.
            backoff: Some("10ms 20ms 40ms ..80ms".to_owned()),
            // A member that recovered from an empty disk has a shorter log than the leader recorded.
            allow_log_reversion: Some(!failpoint::is_enabled(Failpoint::ShorterLogRefused)),
            // A restarted leader must not lead without an election, because its state machine may be behind.
            enable_leader_restore: Some(false),
            ..Config::default()
        }
        .validate()
    }

    /// Returns how long a follower rejects vote requests after a message from its leader, in milliseconds.
    pub(super) fn lease_ms(&self) -> u64 {
        (self.election_timeout_max_ms / 2).max(self.heartbeat_ms + 2)
    }

    /// Returns the lease for reads; `None` disables leases. Other members may have shorter timeouts than this one, so
    /// the lease is capped at that of the default timeouts.
    pub(super) fn read_lease(&self) -> Option<Duration> {
        let lease_ms = if failpoint::is_enabled(Failpoint::ReadLeaseNotConfigured) {
            READ_LEASE_MAX_MS
        } else {
            self.lease_ms().min(READ_LEASE_MAX_MS)
        };
        self.shared_clock.then(|| Duration::from_millis(lease_ms))
    }

    /// Returns the heartbeat interval.
    pub(super) fn heartbeat(&self) -> Duration {
        Duration::from_millis(self.heartbeat_ms)
    }

    /// Returns the maximum election timeout.
    pub(super) fn election_timeout_max(&self) -> Duration {
        Duration::from_millis(self.election_timeout_max_ms)
    }
}
