//! Turns the config into the settings from which a native member or a tab is built.

use super::Config;
use praline_consensus::ConsensusConfig;
use praline_replica::{MemberSettings, chains::ChainSettings};
use praline_rpc::RpcSettings;
use praline_types::MemberId;

/// The number of log entries that a node without peers keeps before a checkpoint, for
/// `praline replay`.
const KEPT_ENTRIES_ALONE: u64 = 1000;

/// The heartbeat interval of a node without peers. openraft's timer runs five times in each.
const HEARTBEAT_ALONE_MS: u64 = 10_000;

/// The size of the entries between two checkpoints with `--keep-history`. The log has at most twice
/// as much.
const PRUNED_PART_BYTES: u64 = 8 << 20;

/// The size of the entries between two checkpoints in a tab. Its log holds up to twice as much, in
/// segments of 1 MiB that may be half empty, and its pool has files for 32 segments.
const TAB_CHECKPOINT_BYTES: u64 = 4 << 20;

/// The number of entries that stay in a tab's log before a checkpoint, so that a lagging peer needs
/// no snapshot.
const TAB_KEPT_ENTRIES: u64 = 1000;

impl Config {
    /// Returns whether the members of one process take each other's results.
    pub(crate) fn shares_work(&self) -> bool {
        !self.cluster.execute_on_each_member
    }

    /// Returns the settings of a native member.
    pub(crate) fn member_settings(&self, id: MemberId) -> MemberSettings {
        let usual = ChainSettings::default();
        let chains = ChainSettings {
            memory_bytes_max: self
                .chains
                .memory_bytes_max
                .unwrap_or(usual.memory_bytes_max),
            idle_ms: (self.chains.idle_seconds)
                .map_or(usual.idle_ms, |seconds| seconds.saturating_mul(1000)),
            ..usual
        };
        MemberSettings {
            id,
            members: self.membership(),
            config_id: self.cluster_id(),
            spec: self.rules(),
            local: self.local,
            consensus: consensus_config(self),
            timeout_ms: self.timing.write_timeout_ms,
            reads: self.cluster.reads,
            limits: self.server.node_limits(),
            keeps_wallets: self.cluster.keep_wallets,
            trailing_blocks: self.trailing_blocks,
            baseline_refusal: None,
            locked_accounts: self.locked_accounts.clone(),
            keep: None,
            chains: Some(chains),
        }
    }

    /// Returns the same settings without what a tab cannot do. `owners.rs` names those keys.
    pub(crate) fn tab_settings(&self, id: MemberId) -> MemberSettings {
        let mut settings = self.member_settings(id);
        let consensus = &mut settings.consensus;
        consensus.checkpoint_every_bytes = TAB_CHECKPOINT_BYTES;
        consensus.keep_entries = consensus.keep_entries.min(TAB_KEPT_ENTRIES);
        // A worker's clock may stop while its tab is frozen, which would outlast a lease.
        consensus.shared_clock = false;
        // A tab keeps its blocks, and a later start without this habit could not execute them.
        settings.local.habits.accepts_any_chain_id = false;
        settings.keeps_wallets = false;
        settings.locked_accounts.clear();
        settings.chains = None;
        settings
    }

    /// Returns the settings of a tab's methods. A tab has no port, and only its page calls it.
    pub(crate) fn tab_rpc_settings(&self) -> RpcSettings {
        let all = self.server.settings();
        RpcSettings {
            limits: all.limits,
            cheats: all.cheats,
            allows_faults: all.allows_faults,
            like: all.like,
            errors: all.errors,
            failures: all.failures,
            ..RpcSettings::default()
        }
    }

    /// Returns whether the main chain allows for clients that remember an earlier one.
    pub(crate) fn keeps_wallets(&self) -> bool {
        self.cluster.keep_wallets
    }
}

fn consensus_config(config: &Config) -> ConsensusConfig {
    let defaults = ConsensusConfig::default();
    let interval = config.storage.snapshot_interval_entries;
    let timing = &config.timing;
    let [
        heartbeat_ms,
        election_timeout_min_ms,
        election_timeout_max_ms,
    ] = match config.members.len() {
        1 => [1, 3, 6].map(|beats| beats * HEARTBEAT_ALONE_MS),
        _ => [
            timing.heartbeat_interval_ms,
            timing.election_timeout_min_ms,
            timing.election_timeout_max_ms,
        ],
    };
    ConsensusConfig {
        cluster_name: config.name(),
        heartbeat_ms,
        election_timeout_min_ms,
        election_timeout_max_ms,
        checkpoint_every_entries: interval,
        // Catching up by snapshot costs the whole chain; catching up by entries costs only what a
        // peer has missed.
        keep_entries: match config.members.len() {
            1 => interval.min(KEPT_ENTRIES_ALONE),
            _ => interval,
        },
        shared_clock: config.is_on_one_machine(),
        bootstrap_majority: config.cluster.bootstrap_majority,
        // A pruned chain is small, and so is the snapshot that replaces its entries.
        checkpoint_every_bytes: config
            .history
            .keep
            .map_or(defaults.checkpoint_every_bytes, |_| PRUNED_PART_BYTES),
        ..defaults
    }
}
