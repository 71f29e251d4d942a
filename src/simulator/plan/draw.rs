//! Draws a plan from a seed.

use super::{
    ACCOUNTS, ADD_BALANCE, CHEATS, ClusterConfig, Fault, KEYS, NODES_MAX, Operation, RARE_WRITES,
    RESET, REVERT, ROLLBACK, RareWrite, RunPlan, SET_AUTOMINE, SET_CODE, SNAPSHOT, Step, Trial,
};
use crate::{
    faults::conditions::{Condition, Conditions},
    world::{network::LinkConditions, random::Random},
};
use praline_consensus::{ConsensusConfig, disk::Sizes};
use std::time::Duration;

/// The kinds of faults, each with its share of runs in thousandths. A run with all of them would make little progress.
const FAULTS: &[(Condition, u64)] = &[
    (Condition::Kill, 350),
    (Condition::PowerLoss, 350),
    (Condition::PowerLossInWrite, 300),
    (Condition::Freeze, 250),
    (Condition::Cut, 300),
    (Condition::Isolation, 300),
    (Condition::Split, 300),
    (Condition::Reset, 250),
    (Condition::SlowLink, 300),
    (Condition::FullDisk, 250),
    (Condition::BadReads, 250),
    (Condition::SlowDisk, 300),
    (Condition::Wipe, 350),
    (Condition::BitFlip, 250),
    (Condition::Clock, 150),
    (Condition::Transfer, 250),
    (Condition::Checkpoint, 250),
    (Condition::Grow, 250),
    (Condition::LeaderReturn, 300),
    (Condition::Remove, 250),
    (Condition::HaltedLeader, 250),
    (Condition::LostLog, 200),
    (Condition::LostChain, 150),
    (Condition::Restore, 150),
    (Condition::ForeignFolder, 100),
    (Condition::Latecomer, 100),
    (Condition::InterruptedChange, 150),
    (Condition::InterruptedTransfer, 150),
    (Condition::Work, 150),
];

/// The share of runs that fork an upstream network, in thousandths.
const FORKS: u64 = 100;
/// The share of runs with many contracts and reverts, in thousandths.
const CONTRACTS: u64 = 250;
/// The share of runs with rare writes, in thousandths.
const RARE: u64 = 300;
/// The random stream that selects these runs.
const RARE_STREAM: u64 = 900;

/// The share of runs on the Amsterdam hardfork, in thousandths.
const AMSTERDAM: u64 = 100;
/// The random stream that selects these runs, chosen like [`RARE_STREAM`].
const AMSTERDAM_STREAM: u64 = 902;

/// The share of runs with habits of other dev nodes, in thousandths.
const HABITS: u64 = 150;
/// The random stream that selects these runs. The next one draws their habits.
const HABITS_STREAM: u64 = 920;

/// The share of runs that prune their history, in thousandths. They count as runs with checkpoints.
const PRUNED: u64 = 100;
/// The random stream that selects these runs, chosen like [`RARE_STREAM`].
const PRUNED_STREAM: u64 = 947;

impl ClusterConfig {
    /// Adds the clients that only later seeds have, so that earlier seeds keep their runs.
    fn add_clients_of(&mut self, seed: u64) {
        self.has_chains = seed >= super::FIRST_SEED_WITH_CHAINS;
        self.has_baselines = seed >= super::FIRST_SEED_WITH_BASELINES;
    }

    fn draw(random: &mut Random, conditions: &Conditions, kinds: &[Condition]) -> Self {
        let nodes = if kinds.contains(&Condition::InterruptedChange) {
            // With an even number of voters, the old majority is a larger share than the new one.
            *random.one_of(&[2, 2, 4]).unwrap_or(&2)
        } else {
            *random
                .one_of(&[1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 7])
                .unwrap_or(&3)
        };
        let timeout_ms = *random.one_of(&[300, 1_000, 2_500]).unwrap_or(&2_500);
        let mut late_ms = vec![random.range(300, 2_500)];
        if random.chance(300) {
            late_ms.push(random.range(100, 2_500));
        }
        let is_late = random.chance(150) && conditions.has(Condition::LateStart);
        let is_late = is_late
            || kinds.contains(&Condition::Latecomer)
            || conditions.is_certain(Condition::LateStart);
        let leaving = *random.one_of(&[0, 0, 50, 300]).unwrap_or(&0);
        let keeps_config = random.chance(500) || conditions.is_certain(Condition::FirstMembers);
        let foreign_writes = random.range(1, 60);
        Self {
            nodes,
            timeout_ms,
            links: links(random),
            consensus: consensus(random, conditions),
            sizes: Sizes {
                segment_bytes: usize::try_from(random.range(5, 40) * 1024).unwrap_or(16_384),
                window_bytes: usize::try_from(random.range(1, 64) * 1024).unwrap_or(16_384),
            },
            disk_delay_us: *random.one_of(&[0, 0, 300, 4_000]).unwrap_or(&0),
            late_ms: if is_late { late_ms } else { Vec::new() },
            leaving: if conditions.has(Condition::LeavingClients) {
                leaving
            } else {
                0
            },
            keeps_config: keeps_config && conditions.has(Condition::FirstMembers),
            foreign_writes: if kinds.contains(&Condition::ForeignFolder) {
                foreign_writes
            } else {
                0
            },
            responds_in_time: conditions.has(Condition::AnsweredInTime),
            trials: trials(random, conditions, timeout_ms),
            is_amsterdam: false,
            habits: 0,
            late_copy_after: None,
            kept_blocks: None,
            kept_seconds: None,
            has_chains: false,
            has_baselines: false,
            cuts_flushes: conditions.has(Condition::PowerLossInWrite),
        }
    }
}

fn links(random: &mut Random) -> LinkConditions {
    let lossy = random.chance(300);
    let per_mille = |random: &mut Random, most| if lossy { random.below(most) } else { 0 };
    let latency_min_us = random.range(20, 500);
    LinkConditions {
        latency_min_us,
        latency_max_us: latency_min_us + *random.one_of(&[50, 500, 3_000, 12_000]).unwrap_or(&50),
        loss: per_mille(random, 40),
        repeat: per_mille(random, 40),
        reorder: per_mille(random, 60),
    }
}

fn consensus(random: &mut Random, conditions: &Conditions) -> ConsensusConfig {
    let checkpoint_every_entries = random.range(8, 60);
    let usual = ConsensusConfig {
        checkpoint_every_entries,
        keep_entries: random.range(0, checkpoint_every_entries),
        shared_clock: random.chance(500),
        ..ConsensusConfig::default()
    };
    let timings = [(20, 60, 150), (100, 300, 600), (200, 300, 1_000)];
    let other = random.one_of(&timings).copied();
    match other {
        Some((heartbeat_ms, election_timeout_min_ms, election_timeout_max_ms))
            if random.chance(300) && conditions.has(Condition::Timings) =>
        {
            ConsensusConfig {
                heartbeat_ms,
                election_timeout_min_ms,
                election_timeout_max_ms,
                ..usual
            }
        }
        _ => usual,
    }
}

fn trials(random: &mut Random, conditions: &Conditions, timeout_ms: u64) -> Vec<Trial> {
    // At most an eighth of the timeout, because a write takes several delayed messages.
    let late_us = random.range(5, 125) * timeout_ms;
    let all = [
        (
            Condition::MinorityDown,
            400,
            Trial::MinorityDown(random.next()),
        ),
        (Condition::LateLeader, 250, Trial::LateLeader(late_us)),
        (Condition::OldCopy, 150, Trial::OldCopy(random.next())),
        (
            Condition::OldMajority,
            100,
            Trial::OldMajority(random.next()),
        ),
    ];
    let drawn = all.map(|(condition, often, trial)| {
        let is_drawn = random.chance(often) || conditions.is_certain(condition);
        (is_drawn, condition, trial)
    });
    let kept = drawn
        .into_iter()
        .filter(|(is_drawn, condition, _)| *is_drawn && conditions.has(*condition));
    kept.map(|(_, _, trial)| trial).collect()
}

impl RunPlan {
    /// Draws the plan of a seed.
    pub(crate) fn new(seed: u64, steps: u64, conditions: &Conditions) -> Self {
        let mut random = Random::new(seed, 2);
        let drawn = FAULTS.iter().filter(|(_, often)| random.chance(*often));
        let drawn: Vec<Condition> = drawn.map(|(kind, _)| *kind).collect();
        let certain = FAULTS.iter().map(|(kind, _)| *kind);
        let certain: Vec<Condition> = certain
            .filter(|kind| conditions.is_certain(*kind))
            .collect();
        let kinds = if certain.is_empty() { drawn } else { certain };
        let present: Vec<Condition> = kinds
            .iter()
            .copied()
            .filter(|kind| conditions.has(*kind))
            .collect();
        let mut config = ClusterConfig::draw(&mut random, conditions, &present);
        let faults = if kinds.is_empty() {
            0
        } else {
            *random.one_of(&[80, 200, 350]).unwrap_or(&200)
        };
        let pause_us = *random.one_of(&[5_000, 20_000, 50_000]).unwrap_or(&20_000);
        let mut at = Duration::from_millis(random.range(200, 900));
        let mut list = Vec::new();
        let has = |condition, stream, often| {
            let is_drawn = Random::new(seed, stream).chance(often);
            (is_drawn || conditions.is_certain(condition)) && conditions.has(condition)
        };
        let forks = has(Condition::Fork, 11, FORKS);
        let contracts = has(Condition::Contracts, 12, CONTRACTS);
        let has_rare = has(Condition::AllWrites, RARE_STREAM, RARE);
        config.is_amsterdam = has(Condition::Amsterdam, AMSTERDAM_STREAM, AMSTERDAM);
        if has(Condition::AllWrites, HABITS_STREAM, HABITS) {
            config.habits = Random::new(seed, HABITS_STREAM + 1).below(1 << 16);
        }
        let prunes = has(Condition::Checkpoint, PRUNED_STREAM, PRUNED);
        config.add_clients_of(seed);
        config.kept_blocks = prunes.then_some(1 + seed % 8);
        for number in 0..steps {
            let mut random = Random::new(seed, 1_000 + number);
            let step = if random.chance(faults) {
                let kind = random.one_of(&kinds).copied();
                let kind = kind.filter(|kind| conditions.has(*kind));
                kind.map_or(Step::Nothing, |kind| {
                    Step::Fault(fault(&mut random, kind, config.nodes))
                })
            } else {
                let node = random.range(1, config.nodes + 1);
                let operation = operation(&mut random, conditions);
                operation.map_or(Step::Nothing, |operation| Step::Send(node, operation))
            };
            let on_network = on_network(&mut Random::new(seed, 100_000 + number), number);
            let on_contract = on_contract(&mut Random::new(seed, 200_000 + number));
            let rare = rare_write(&mut Random::new(seed, 300_000 + number), conditions);
            let other = rare
                .filter(|_| has_rare)
                .or(on_network.filter(|_| forks))
                .or(on_contract.filter(|_| contracts));
            let step = match (step, other) {
                (Step::Send(node, _), Some(operation)) => Step::Send(node, operation),
                (step, _) => step,
            };
            list.push((at, step));
            at += Duration::from_micros(random.below(2 * pause_us));
            if random.chance(20) {
                at += Duration::from_millis(random.range(200, 700));
            }
        }
        Self {
            config,
            steps: list,
        }
    }
}

/// Draws a replacement operation for a run with a fork; `None` keeps the original one.
fn on_network(random: &mut Random, number: u64) -> Option<Operation> {
    let (kind, value) = (random.below(1_000), random.next());
    match kind {
        // Fork at the first steps and again later, because a reset or an upstream failure can undo a fork.
        _ if number < 4 => Some(Operation::Fork),
        0..30 => Some(Operation::Fork),
        30..250 => Some(Operation::CallNetwork(random.below(ACCOUNTS), value)),
        250..450 => Some(Operation::ReadNetwork(value)),
        _ => None,
    }
}

/// Draws a replacement operation for a run with contracts; `None` keeps the original one.
fn on_contract(random: &mut Random) -> Option<Operation> {
    let (kind, value) = (random.below(1_000), random.next());
    Some(match kind {
        0..300 => Operation::Contract(random.below(ACCOUNTS), value),
        300..350 => Operation::Cheat(SNAPSHOT, 0),
        350..400 => Operation::Cheat(REVERT, value),
        400..420 => Operation::Cheat(ROLLBACK, value),
        420..440 => Operation::Reorg(random.range(1, 4)),
        440..445 => Operation::Cheat(RESET, 0),
        445..480 => Operation::Cheat(SET_CODE, value),
        _ => return None,
    })
}

/// Draws a replacement operation for a run with rare writes; `None` keeps the original one.
fn rare_write(random: &mut Random, conditions: &Conditions) -> Option<Operation> {
    let write = *random.one_of(RARE_WRITES)?;
    let is_possible = write != RareWrite::ForkInBlock || conditions.has(Condition::Fork);
    (random.chance(250) && is_possible).then(|| Operation::Rare(write, random.next()))
}

/// Draws an operation; `None` if its condition is disabled.
fn operation(random: &mut Random, conditions: &Conditions) -> Option<Operation> {
    let (key, account) = (random.below(KEYS), random.below(ACCOUNTS));
    let mut number = random.below(1_000);
    if conditions.is_certain(Condition::LongMine) && number.is_multiple_of(8) {
        number = 870;
    }
    let operation = match number {
        0..250 => Operation::Push(key),
        250..530 => Operation::Get(key),
        530..620 => Operation::Send(account, random.range(1, 1_000)),
        620..690 => Operation::SendSigned(account, random.range(1, 1_000)),
        690..740 => Operation::Mine(random.range(1, 3)),
        740..810 => Operation::Cheat(ADD_BALANCE, random.next()),
        810..830 => Operation::Cheat(SNAPSHOT, 0),
        830..850 => Operation::Cheat(REVERT, random.next()),
        850..870 => Operation::Cheat(SET_AUTOMINE, random.next()),
        870..873 => {
            let most = *random.one_of(&[130, 130, 200, 1_500]).unwrap_or(&130);
            let count = random.range(65, most);
            return conditions
                .has(Condition::LongMine)
                .then_some(Operation::Mine(count));
        }
        number => {
            let value = random.next();
            let operation = match number {
                873..885 => Operation::Reorg(random.range(1, 4)),
                885..895 => Operation::Import(random.range(1, 4)),
                895..905 => Operation::Load(value),
                _ => Operation::Cheat(random.below(CHEATS), value),
            };
            return conditions.has(Condition::AllWrites).then_some(operation);
        }
    };
    Some(operation)
}

fn fault(random: &mut Random, kind: Condition, nodes: u64) -> Fault {
    let node = random.range(1, nodes + 1);
    let other = random.range(1, nodes + 1);
    let short_ms = random.range(1, 150);
    let long_ms = random.range(50, 1_500);
    let either_ms = *random.one_of(&[short_ms, long_ms]).unwrap_or(&long_ms);
    match kind {
        Condition::PowerLoss => Fault::PowerLoss(node, long_ms),
        Condition::PowerLossInWrite => Fault::PowerLossAt(node, random.below(40)),
        Condition::Freeze => Fault::Freeze(node, either_ms),
        Condition::Cut => Fault::Cut(node, other, long_ms),
        Condition::Isolation => Fault::Isolate(node, long_ms),
        Condition::Split => Fault::Split(random.below(1 << (NODES_MAX + 1)), long_ms),
        Condition::Reset => Fault::Reset(node, other),
        Condition::SlowLink => Fault::Slow(node, other, random.range(1_000, 200_000), long_ms),
        Condition::FullDisk => Fault::DiskFull(node, long_ms),
        Condition::BadReads => Fault::BadReads(node, long_ms),
        Condition::SlowDisk => Fault::SlowDisk(node, random.range(500, 60_000), long_ms),
        Condition::Wipe => Fault::Wipe(node, long_ms),
        Condition::LostLog => Fault::LoseLog(node, either_ms),
        Condition::LostChain => Fault::LoseChain(node, either_ms),
        Condition::Restore => Fault::Restore(node, either_ms),
        Condition::ForeignFolder => Fault::Foreign(node, long_ms),
        Condition::BitFlip => Fault::BitFlip(node, long_ms),
        Condition::Clock => Fault::Clock(node, random.range(0, 600_000).cast_signed() - 300_000),
        Condition::Transfer => Fault::Transfer(node),
        Condition::InterruptedTransfer => Fault::InterruptedTransfer(node, random.range(0, 20_000)),
        Condition::Checkpoint => Fault::Checkpoint(node),
        Condition::Grow => Fault::Grow,
        Condition::InterruptedChange => Fault::InterruptedGrow(random.next()),
        Condition::LeaderReturn => Fault::LeaderReturn(random.next()),
        Condition::HaltedLeader => Fault::HaltLeader(random.next()),
        Condition::Latecomer => Fault::Latecomer(random.next()),
        Condition::Remove => Fault::Remove(node),
        Condition::Work => Fault::Work(node, *random.one_of(&[20, 300, 3_000]).unwrap_or(&20)),
        _ => Fault::Kill(node, long_ms),
    }
}
