#![allow(clippy::unwrap_used)]

use super::*;
use crate::{api::Backend as _, testing::TestCluster};
use praline_chain::{
    Rejection,
    accounts::DevAccount,
    archive::{Checkpoint, MemoryStore},
    command::{Body, Cheat, Permission, Write},
    keyring::{FOREVER, passphrase_hash},
    spec::Hardfork,
    testing,
};

fn bytes_of(archive: &Archive, spec: &ChainSpec) -> Vec<u8> {
    let pieces: io::Result<Vec<_>> = backup(&archive.swept_snapshot().unwrap(), spec, None)
        .unwrap()
        .collect();
    pieces.unwrap().concat()
}

fn check(bytes: &[u8]) -> Result<B256, BackupError> {
    let mut hasher = BackupHasher::default();
    // The chunks match no boundary of the format.
    bytes.chunks(7).for_each(|piece| hasher.update(piece));
    hasher.finish()
}

/// Returns a cluster with some blocks, a reverted and a live snapshot, and a key-value entry.
async fn cluster_with_history() -> (TestCluster, Arc<ChainSpec>) {
    let spec = testing::spec(Hardfork::Prague);
    let cluster = TestCluster::new(&spec, 10_000);
    let mine = || Write::Mine {
        count: 3,
        interval_seconds: None,
        timestamp: None,
    };
    cluster.node(1).write(mine()).await.unwrap();
    cluster
        .node(2)
        .write(Write::Cheat(Cheat::Snapshot))
        .await
        .unwrap();
    // One node flushes in between, the others do not.
    cluster.node(3).archive().flush().unwrap();
    cluster.node(2).write(mine()).await.unwrap();
    cluster.node(3).archive().flush().unwrap();
    cluster
        .node(3)
        .write(Write::Cheat(Cheat::Revert { id: 1 }))
        .await
        .unwrap();
    cluster
        .node(1)
        .write(Write::Cheat(Cheat::Snapshot))
        .await
        .unwrap();
    cluster.node(1).write(mine()).await.unwrap();
    cluster
        .node(3)
        .write(Write::Cheat(Cheat::Snapshot))
        .await
        .unwrap();
    let note = Write::KvPut {
        key: "k".to_owned(),
        value: "1".to_owned(),
    };
    cluster.node(1).write(note).await.unwrap();
    (cluster, spec)
}

#[tokio::test]
async fn backups_of_all_nodes_are_equal_and_can_be_restored() {
    let (cluster, spec) = cluster_with_history().await;
    let all: Vec<_> = (1..=3)
        .map(|id| bytes_of(cluster.node(id).archive(), &spec))
        .collect();
    assert_eq!(all[0], all[1]);
    assert_eq!(all[0], all[2]);
    check(&all[0]).unwrap();

    let reader = BackupReader::open(&all[0][..]).unwrap();
    assert_eq!(reader.manifest().rules, public_rules(&spec));
    assert_eq!(reader.manifest().head_number, 6);
    let archive = Archive::new(Arc::new(MemoryStore::default()));
    reader.install(&archive, b"record").unwrap();
    let (chain, stored) = stored_chain(&spec, &archive).unwrap().unwrap();
    let live = cluster.node(2).local();
    assert_eq!(chain.position(), live.position());
    assert_eq!(chain.head(), live.head());
    assert_eq!(stored.record, b"record");
    assert_eq!(chain.kv_entry("k"), live.kv_entry("k"));
    // Both live snapshots are restored with their states.
    assert_eq!(Checkpoint::encode(&chain), Checkpoint::encode(&*live));
    for number in 0..=6 {
        let block = archive.block_by_number(number).unwrap().unwrap();
        assert_eq!(archive.block_by_hash(block.hash).unwrap().unwrap(), block);
        let live = cluster.node(2).archive();
        assert_eq!(live.block_by_number(number).unwrap().unwrap(), block);
        assert_eq!(
            live.log_index(number).unwrap(),
            archive.log_index(number).unwrap()
        );
    }
    // A backup of the restored chain has the same bytes.
    assert_eq!(bytes_of(&archive, &spec), all[0]);
}

/// The backup may be public.
#[tokio::test]
async fn keys_of_clients_are_encrypted_and_unlock_after_a_restore() {
    let (cluster, spec) = cluster_with_history().await;
    let account = DevAccount::from_key(B256::repeat_byte(0xab)).unwrap();
    let (address, passphrase) = (account.address, passphrase_hash("secret"));
    let configured = &spec.accounts[0];
    for cheat in [
        Cheat::AddAccount {
            address,
            key: Some(account.key),
            passphrase,
        },
        Cheat::UnlockAccount {
            address,
            passphrase,
            until_ms: FOREVER,
        },
        Cheat::LockAccount {
            address: configured.address,
        },
    ] {
        cluster.node(1).write(Write::Cheat(cheat)).await.unwrap();
    }
    let bytes = bytes_of(cluster.node(2).archive(), &spec);
    for secret in [account.key, passphrase, configured.key] {
        assert!(!bytes.windows(32).any(|part| part == secret), "{secret}");
    }
    let archive = Archive::new(Arc::new(MemoryStore::default()));
    let reader = BackupReader::open(&bytes[..]).unwrap();
    reader.install(&archive, b"record").unwrap();
    let (chain, _) = stored_chain(&spec, &archive).unwrap().unwrap();
    assert_eq!(chain.accounts(), cluster.node(1).local().accounts());
    for locked in [address, configured.address] {
        let expected = Err(Rejection::AccountLocked(locked));
        assert_eq!(chain.can_send(locked, 0), expected);
    }
    let permission = |text: &str| Some(Permission::Passphrase(passphrase_hash(text)));
    assert!(chain.may_send(address, permission("wrong"), 0).is_err());
    assert_eq!(chain.may_send(address, permission("secret"), 0), Ok(()));
    let key = |chain: &Chain, address| chain.signing_key(address, permission("secret"), 0);
    assert_eq!(key(&chain, address), Some(account.clone()));
    assert_eq!(key(&chain, configured.address).as_ref(), Some(configured));
    // An unlocked account stays open.
    let unlock = Cheat::UnlockAccount {
        address,
        passphrase,
        until_ms: FOREVER,
    };
    assert_eq!(chain.check_cheat(&unlock), Ok(()));
    let (entry, digest) = testing::entry(&chain, Body::Cheat(unlock));
    let applied = chain.apply_with(&entry, digest, LogPosition::default(), &archive);
    assert_eq!(
        applied.unwrap().chain.open_key(address, 0),
        Ok(Some(account))
    );
}

#[tokio::test]
async fn every_cut_and_every_flipped_bit_is_found() {
    let (cluster, spec) = cluster_with_history().await;
    let bytes = bytes_of(cluster.node(1).archive(), &spec);
    for length in (0..bytes.len()).step_by(97) {
        assert!(check(&bytes[..length]).is_err(), "cut to {length}");
        let read = || -> Result<usize, BackupError> {
            let reader = BackupReader::open(&bytes[..length])?;
            Ok(reader.collect::<Result<Vec<_>, _>>()?.len())
        };
        // A backup that lacks only its hash is readable, so the hash is checked first.
        assert!(
            read().is_err() || length >= bytes.len() - HASH_BYTES,
            "cut to {length}"
        );
    }
    for at in (0..bytes.len()).step_by(61) {
        let mut changed = bytes.clone();
        changed[at] ^= 1 << (at % 8);
        assert!(check(&changed).is_err(), "flipped at {at}");
    }
    assert!(matches!(
        check(b"anything else at all, which is long enough to be one"),
        Err(BackupError::NotABackup)
    ));
}

#[test]
fn rules_round_trip_through_json() {
    let spec = public_rules(&testing::spec(Hardfork::Prague));
    let json = serde_json::to_string(&spec).unwrap();
    assert_eq!(serde_json::from_str::<ChainSpec>(&json).unwrap(), spec);
}
