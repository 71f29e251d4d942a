//! Pruning of a fork, whose history also says which values are the upstream network's.

use super::*;
use crate::command::Extension;

#[test]
fn a_pruned_fork_has_the_states_of_a_whole_one() {
    let mut numbers = Numbers(7);
    let origin = upstream().chain;
    let mut nodes = [(); 2].map(|()| TestNode::new(spec(Hardfork::LATEST)));
    for node in &mut nodes {
        fork(node, &origin);
    }
    for nonce in 0..12 {
        let sent = [numbers.transaction(&origin, nonce)];
        for node in &mut nodes {
            mine(node, &origin, &sent);
            if nonce == 3 {
                node.cheat(Cheat::Snapshot);
            }
        }
    }
    let [mut whole, mut pruned] = nodes;
    pruned.extend(Extension::Prune {
        first_block: 10,
        first_state_block: 10,
    });
    pruned.archive.swept_snapshot().unwrap();
    pruned = pruned.copied();
    assert_eq!(
        audit_states(&pruned.chain, &pruned.archive, |_| {}).unwrap(),
        3
    );
    assert!(pruned.archive.block_by_number(9).is_err());
    for cheat in [
        Cheat::Rollback { depth: 2 },
        Cheat::Revert { id: 1 },
        Cheat::Reset,
    ] {
        whole.cheat(cheat.clone());
        pruned.cheat(cheat);
        pruned = pruned.restarted();
        assert_eq!(pruned.chain.head().hash, whole.chain.head().hash);
        assert_eq!(pruned.chain.state().root(), whole.chain.state().root());
    }
}
