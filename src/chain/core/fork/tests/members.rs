//! Runs random histories of one log on members that restart, crash and install each other's snapshots. Contracts with
//! the same code are created and destroyed, with reverts, reorgs, resets and forks in between.

use super::{
    histories::{FACTORY, creation, store, with_factory, word_pair},
    *,
};
use crate::{audit::audit_reads, cheats::rewind::LaterCheats};

/// The members besides the first one, which never stops.
const OTHERS: u64 = 3;
/// The number of steps between two comparisons.
const STEPS: u64 = 12;

struct Members {
    nodes: Vec<TestNode>,
    /// The bodies of all entries, each with the chain's position before it.
    log: Vec<(B256, Body)>,
    /// The network from which the chain forks.
    upstream: Chain,
    numbers: Numbers,
}

impl Members {
    fn new(seed: u64) -> Self {
        let start = || with_factory(Hardfork::Shanghai);
        let nodes: Vec<_> = (0..=OTHERS).map(|_| start()).collect();
        for node in &nodes {
            node.archive.flush().unwrap();
        }
        Self {
            upstream: nodes[0].chain.clone(),
            nodes,
            log: Vec::new(),
            numbers: Numbers(seed),
        }
    }

    fn chain(&self) -> &Chain {
        &self.nodes[0].chain
    }

    fn apply(&mut self, body: Body) {
        let before = self.chain().position();
        for node in &mut self.nodes {
            node.apply(body.clone());
        }
        self.log.push((before, body));
    }

    fn cheat(&mut self, cheat: Cheat) {
        if self.chain().check_cheat(&cheat).is_ok() {
            self.apply(Body::Cheat(cheat));
        }
    }

    fn add(&mut self, missing: &[FactKey]) {
        let facts = facts(&self.upstream, missing);
        self.apply(Body::Facts(Arc::new(facts)));
    }

    /// Makes a contract, or calls or destroys one.
    fn transaction(&mut self, chain: &Chain, nonce: u64) -> Arc<SignedTransaction> {
        let (to, input) = match self.numbers.below(8) {
            0 | 1 => (TxKind::Call(FACTORY), Bytes::new()),
            2 => (TxKind::Create, creation().into()),
            3 => (TxKind::Call(store()), Bytes::new()),
            4 => (TxKind::Call(Address::with_last_byte(0xa0)), Bytes::new()),
            _ => {
                let words = word_pair(self.numbers.below(4), self.numbers.below(3));
                (TxKind::Call(store()), words)
            }
        };
        let account = &chain.configured_spec().accounts[0];
        transaction(account, nonce, to, self.numbers.below(2), input)
    }

    /// Mines blocks, in the place of the newest `depth` ones.
    fn mine(&mut self, depth: u64) {
        let history = Arc::clone(&self.nodes[0].archive);
        let mut chain = self.chain().clone();
        if depth > 0 {
            let rolled = chain.rolled_back(depth, LaterCheats::Kept, &*history);
            let Ok(rolled) = rolled else { return };
            chain = rolled;
        }
        let mut blocks = Vec::new();
        for _ in 0..depth.max(1 + self.numbers.below(2)) {
            let address = chain.configured_spec().accounts[0].address;
            let nonce = chain.nonce(address).unwrap();
            let mut pool = Pool::default();
            for later in 0..self.numbers.below(3) {
                let next = self.transaction(&chain, nonce + later);
                pool.insert(next, nonce).unwrap();
            }
            let timestamp = chain.next_timestamp(NOW_MS);
            let built = chain.build_block(&pool, timestamp).unwrap();
            let missing = built.missing_facts.iter().flat_map(|(_, keys)| keys);
            let missing: Vec<_> = missing.copied().collect();
            if !missing.is_empty() {
                return self.add(&missing);
            }
            chain.append_block(&built, NOW_MS).unwrap();
            blocks.push(built.proposal());
        }
        self.apply(match depth {
            0 => Body::Blocks(blocks),
            _ => Body::Rewind { depth, blocks },
        });
    }

    /// Sets a code that contracts and the genesis block may have, too.
    fn set_code(&mut self) {
        let codes: Vec<_> = self.chain().state().codes().map(|(_, code)| code).collect();
        let which = self.numbers.below(codes.len() as u64 + 1) as usize;
        let address = Address::with_last_byte(0xa0 + self.numbers.below(3) as u8);
        self.cheat(Cheat::SetCode {
            address,
            code: codes.get(which).cloned().unwrap_or_default(),
        });
    }

    fn step(&mut self) {
        let small = self.numbers.below(4);
        match self.numbers.below(40) {
            0..14 => self.mine(0),
            14..17 => self.mine(1 + small),
            17..20 => self.set_code(),
            20..22 => {
                let value = U256::from(self.numbers.below(3));
                self.cheat(Cheat::SetStorageAt {
                    address: store(),
                    slot: U256::from(small),
                    value,
                });
            }
            22..25 => self.cheat(Cheat::Snapshot),
            25..28 => {
                let ids: Vec<_> = self
                    .chain()
                    .live_snapshots()
                    .map(|snapshot| snapshot.0)
                    .collect();
                let which = self.numbers.below(ids.len() as u64 + 1) as usize;
                if let Some(id) = ids.get(which) {
                    self.cheat(Cheat::Revert { id: *id });
                }
            }
            28 => {
                let (depth, history) = (1 + small, &*self.nodes[0].archive);
                let target = self.chain().rollback_target(depth, "Rollback", history);
                if target.is_ok() {
                    let blocks = Vec::new();
                    self.apply(Body::Rewind { depth, blocks });
                }
            }
            29 if small == 0 => self.cheat(Cheat::Reset),
            30 if small < 2 => self.fork(),
            31..34 => {
                let which = 1 + self.numbers.below(OTHERS) as usize;
                self.nodes[which].archive.flush().unwrap();
            }
            34..36 => self.nodes[1] = self.nodes[1].restarted(),
            36 => self.nodes[2] = self.nodes[0].copied(),
            _ => self.crash(3),
        }
    }

    /// Forks the chain as it is now, or the one from which it was forked before.
    fn fork(&mut self) {
        if self.chain().fork().is_none() {
            self.upstream = self.chain().clone();
        }
        let base = complete(self.chain(), &self.upstream, base(&self.upstream));
        self.apply(Body::Fork(base));
    }

    /// Restarts a member with what it last flushed, and applies the later entries again.
    fn crash(&mut self, which: usize) {
        let mut node = self.nodes[which].crashed();
        let position = node.chain.position();
        if position != self.chain().position() {
            let from = self.log.iter().position(|(before, _)| *before == position);
            for (_, body) in &self.log[from.unwrap()..] {
                node.apply(body.clone());
            }
        }
        self.nodes[which] = node;
    }

    fn check(&self) {
        for node in &self.nodes {
            assert_same(self.chain(), &node.chain);
            audit_states(&node.chain, &node.archive, |_| {}).unwrap();
            audit_reads(&node.chain, &node.archive, u64::MAX).unwrap();
        }
    }
}

fn run(seed: u64) {
    let mut members = Members::new(seed);
    for _ in 0..8 {
        for _ in 0..STEPS {
            members.step();
        }
        members.check();
        members.nodes[1] = members.nodes[1].restarted();
        members.check();
    }
}

#[test]
fn members_keep_all_codes_and_old_states_over_restarts_and_snapshots() {
    for seed in 0..40 {
        run(seed);
    }
}

/// Prints the seeds `FROM..TO` that fail.
#[test]
#[ignore = "searches; `FROM=0 TO=1000 cargo test -p praline-chain-core try_histories -- --ignored --nocapture`"]
#[allow(clippy::print_stderr)]
fn try_histories() {
    let number = |name: &str| std::env::var(name).unwrap().parse::<u64>().unwrap();
    for seed in number("FROM")..number("TO") {
        if std::panic::catch_unwind(|| run(seed)).is_err() {
            eprintln!("seed {seed} fails");
        }
    }
}
