//! Tests the path of a new kind of entry: from a follower through the leader and the log to every applier.

use super::*;
use praline_chain::command::{CodecError, Entry, Envelope};

fn add(amount: U256) -> Cheat {
    let address = to();
    Cheat::AddBalance { address, amount }
}

/// Returns cheats whose order matters. They leave 7 wei.
fn set_then_add() -> Extension {
    let (address, balance) = (to(), U256::from(5));
    Extension::AccountCheats(vec![
        Cheat::SetBalance { address, balance },
        add(U256::from(2)),
    ])
}

#[tokio::test]
async fn an_extension_is_one_entry_that_all_members_apply() {
    for node in [1, 2] {
        let cluster = cluster();
        let outcome = cluster.node(node).submit(set_then_add().into(), None).await;
        assert_eq!(outcome.unwrap(), Outcome::Done);
        assert_eq!(cluster.entries(), 1);
        for member in 1..=3 {
            assert_eq!(received(&cluster, member), U256::from(7));
        }
        // The leader's tip has the extension, too: the followers check the state root of its next block.
        cluster.node(node).write(send(&cluster, 0)).await.unwrap();
        assert_eq!(received(&cluster, 3), U256::from(8));
    }
}

#[tokio::test]
async fn only_what_an_older_member_lacks_is_refused() {
    let cluster = cluster();
    cluster.set_protocol(&[3], 7);
    let node = cluster.node(2);
    let newer = node.submit(Extension::ResumeToken("a".into()).into(), None);
    let refusal = newer.await.unwrap_err().to_string();
    assert!(
        refusal.contains("cannot resume a token: upgrade"),
        "{refusal}"
    );
    assert_eq!(cluster.entries(), 0);
    node.submit(set_then_add().into(), None).await.unwrap();
}

#[tokio::test]
async fn a_refused_extension_changes_nothing() {
    let cluster = cluster();
    for (last, reason) in [
        (add(U256::MAX), "overflow"),
        (Cheat::Reset, "only balances"),
    ] {
        let extension = Extension::AccountCheats(vec![add(U256::from(1)), last]);
        let error = cluster
            .node(2)
            .submit(extension.into(), None)
            .await
            .unwrap_err();
        assert!(error.to_string().contains(reason), "{error}");
    }
    assert_eq!(cluster.entries(), 0);
}

#[tokio::test]
async fn an_extension_takes_effect_once_whatever_happens_to_its_entry() {
    for fault in [Fault::Lose(3), Fault::CommitAndMove(3), Fault::Overtake] {
        let cluster = cluster();
        cluster.break_next(fault);
        let extension = Extension::AccountCheats(vec![add(U256::from(1)), add(U256::from(2))]);
        cluster
            .node(2)
            .submit(extension.into(), None)
            .await
            .unwrap();
        assert_eq!(received(&cluster, 2), U256::from(3), "{fault:?}");
    }
}

#[tokio::test]
async fn only_an_extension_changes_the_bytes_of_an_entry() {
    let (entry, _) = entry(&cluster().node(1).local(), Body::Admit(Vec::new()));
    let bytes = entry.encode().unwrap();
    let plain = Envelope {
        entry,
        extension: None,
    };
    assert_eq!(plain.encode().unwrap(), bytes);
    assert_eq!(Envelope::decode(&bytes).unwrap(), plain);
    let extended = Envelope {
        extension: Some(set_then_add()),
        ..plain
    };
    let bytes = extended.encode().unwrap();
    assert_eq!(Envelope::decode(&bytes).unwrap(), extended);
    // These bytes are in logs: the format, the variant, the number of cheats, then each with its address and wei.
    let (address, zeros) = ("ee".repeat(20), "00".repeat(31));
    let extension = format!("0300020814{address}20{zeros}050914{address}20{zeros}02");
    let entry = extended.entry.encode().unwrap();
    assert_eq!(hex::encode(&bytes), extension + &hex::encode(entry));
    // Version 0.2.0 decodes with this function. It must stop, and not apply the body alone.
    assert!(matches!(Entry::decode(&bytes), Err(CodecError::Format(3))));
}
