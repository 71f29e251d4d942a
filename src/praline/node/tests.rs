#![allow(clippy::unwrap_used)]

use super::{
    dir::{
        data_dir::{DataLocation, DataRoot, NodeDir, TemporaryRoot},
        generated,
    },
    listeners::{Listeners, PortChoice},
    slot::{self, Slot},
    *,
};
use crate::config::{Config, Settings};
use praline_replica::{assemble::MemberStorage as _, environment::Environment as _};
use std::{
    collections::BTreeSet,
    net::TcpListener,
    path::Path,
    sync::{Arc, Barrier},
    thread,
};

/// A cluster whose ports are free now.
fn cluster(members: usize) -> Config {
    let mut config = generate(members);
    let held: Vec<Listeners> = (0..members)
        .map(|index| {
            let listeners =
                Listeners::bind(&config, &config.members[index], PortChoice::Flag).unwrap();
            listeners.settle(&mut config, index);
            listeners
        })
        .collect();
    drop(held);
    config
}

fn generate(members: usize) -> Config {
    let secrets: Vec<[u8; 32]> = (1..=members).map(|number| [number as u8; 32]).collect();
    Config::generate(&secrets, 0, &Settings::default()).unwrap()
}

#[test]
fn three_that_start_at_once_get_three_slots() {
    for _ in 0..20 {
        let config = Arc::new(cluster(3));
        let root = tempfile::tempdir().unwrap();
        let start = Arc::new(Barrier::new(3));
        let threads: Vec<_> = (0..3)
            .map(|_| {
                let (config, root) = (config.clone(), root.path().to_owned());
                let start = start.clone();
                thread::spawn(move || {
                    start.wait();
                    slot::take(&config, &root, None).unwrap()
                })
            })
            .collect();
        let slots: Vec<Slot> = threads
            .into_iter()
            .map(|thread| thread.join().unwrap())
            .collect();
        let members: BTreeSet<_> = slots.iter().map(|slot| slot.member).collect();
        assert_eq!(members, BTreeSet::from([1, 2, 3]));

        let error = slot::take(&config, root.path(), None).unwrap_err();
        assert!(matches!(error, NodeError::NoFreeSlot { .. }));
        assert_eq!(
            error.to_string(),
            "no member of the generated cluster is free to start here: node1 is running, node2 is running, node3 is \
             running; stop one, or name one with `--node`"
        );
        drop(slots);
        assert_eq!(slot::take(&config, root.path(), None).unwrap().member, 1);
    }
}

#[test]
fn a_slot_with_a_taken_port_is_skipped_unless_it_is_requested() {
    let config = cluster(3);
    let root = tempfile::tempdir().unwrap();
    let other = TcpListener::bind(config.rpc_bind(&config.members[0])).unwrap();
    assert_eq!(slot::take(&config, root.path(), None).unwrap().member, 2);
    let error = slot::take(&config, root.path(), Some("node1")).unwrap_err();
    let port_taken = TcpListener::bind(other.local_addr().unwrap()).unwrap_err();
    assert_eq!(
        error.to_string(),
        format!(
            "{port_taken}: node1 cannot listen for clients on {}; stop the program that uses it, \
             or give this member another `rpc` address in the config",
            other.local_addr().unwrap()
        )
    );
    let error = slot::take(&config, root.path(), Some("node9")).unwrap_err();
    assert_eq!(
        error.to_string(),
        "the generated cluster has no member `node9`; its members are node1, node2, node3"
    );
}

#[test]
fn a_member_of_another_machine_is_never_guessed() {
    let mut config = cluster(2);
    config.members[1].member.peer_address = "10.0.0.2:3000".to_owned();
    let root = tempfile::tempdir().unwrap();
    let error = slot::take(&config, root.path(), None).unwrap_err();
    assert!(matches!(error, NodeError::SlotUnknown { .. }), "{error}");
    assert!(slot::take(&config, root.path(), Some("node1")).is_ok());
}

#[test]
fn a_directory_is_locked_by_one_process_and_belongs_to_one_cluster() {
    let root = tempfile::tempdir().unwrap();
    let config = generate(1);
    let dir = NodeDir::open(root.path(), "node1").unwrap();
    assert!(matches!(
        NodeDir::open(root.path(), "node1"),
        Err(NodeError::DataInUse(_))
    ));
    assert_eq!(dir.identity().unwrap(), None);
    dir.claim(&config, None).unwrap();
    dir.claim(&config, None).unwrap();
    let identity = dir.identity().unwrap().unwrap();
    assert_eq!(identity.cluster_id, None);
    assert_eq!(identity.config_id, Some(config.cluster_id()));
    assert_eq!(identity.genesis_timestamp, config.chain.genesis.timestamp);
    drop(dir);

    let dir = NodeDir::open(root.path(), "node1").unwrap();
    let mut other = generate(1);
    other.chain.chain_id += 1;
    let message = dir.claim(&other, None).unwrap_err().to_string();
    assert!(message.contains("belongs to another cluster"), "{message}");
    std::fs::write(dir.path().join("cluster.json"), "{}").unwrap();
    assert!(matches!(
        dir.claim(&config, None),
        Err(NodeError::Identity { .. })
    ));
}

/// Returns a config for a directory with `count` generated members.
fn generated_in(root: &Path, count: usize) -> Config {
    let mut config = Config::parse("", None, &Settings::default()).unwrap();
    config.storage.data_dir = Some(root.to_owned());
    generated(config, count).unwrap()
}

/// Begins a chain in the directories of all members.
fn begin(root: &Path, config: &Config) {
    for member in &config.members {
        let dir = NodeDir::open(root, &member.member.name).unwrap();
        generated::store_keys(config, &dir).unwrap();
        dir.claim(config, None).unwrap();
    }
}

#[test]
fn a_generated_cluster_keeps_its_keys_although_directories_are_lost() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    let key = |config: Config| config.members[0].member.public_key;
    let made = generated_in(root, 3);
    begin(root, &made);
    let made = key(made);
    for lost in ["node1", "node3"] {
        std::fs::remove_dir_all(root.join(lost)).unwrap();
        assert_eq!(generated_count(Some(root), Some(3)).unwrap(), Some(3));
        assert_eq!(generated_count(Some(root), None).unwrap(), Some(3));
        assert_eq!(key(generated_in(root, 3)), made);
    }
    let refused = generated_count(Some(root), Some(2)).unwrap_err();
    assert!(refused.to_string().contains("use `--nodes 3`"), "{refused}");
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        let keys = std::fs::metadata(root.join("node2/node.keys")).unwrap();
        assert_eq!(keys.permissions().mode() & 0o777, 0o600);
    }
}

/// Leftover keys must not determine the members of a later chain, which could then not be opened again.
#[test]
fn keys_of_a_start_that_failed_belong_to_no_chain() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    // The first start ends before it makes a chain, the second one in the middle of that.
    assert_ne!(
        generated_in(root, 5).cluster_id(),
        generated_in(root, 5).cluster_id()
    );
    let interrupted = generated_in(root, 3);
    let dir = NodeDir::open(root, "node1").unwrap();
    generated::store_keys(&interrupted, &dir).unwrap();
    drop(dir);
    assert_eq!(generated_count(Some(root), Some(2)).unwrap(), Some(2));
    let mut with_config = generate(2);
    with_config.storage.data_dir = Some(root.to_owned());
    for member in ["node1", "node2"] {
        let dir = NodeDir::open(root, member).unwrap();
        dir.claim(&with_config, None).unwrap();
    }
    assert_eq!(generated_count(Some(root), None).unwrap(), None);
    let refused = generated_count(Some(root), Some(3)).unwrap_err();
    assert!(refused.to_string().contains("leave out `--nodes`"));
}

/// A wrong config is refused only when the chain is open. Until then the directory's owner must not change.
#[test]
fn a_directory_without_its_members_key_gets_none_from_a_config() {
    let root = tempfile::tempdir().unwrap();
    let dir = NodeDir::open(root.path(), "node1").unwrap();
    dir.claim(&generate(1), None).unwrap();
    // As release 9bdc5ad wrote it.
    let mut identity = dir.identity().unwrap().unwrap();
    assert!(identity.member_key.take().is_some());
    let text = serde_json::to_string(&identity).unwrap();
    std::fs::write(dir.path().join("cluster.json"), text).unwrap();
    dir.claim(&generate(1), None).unwrap();
    assert_eq!(dir.identity().unwrap().unwrap().member_key, None);
}

#[test]
fn a_temporary_directory_is_removed_after_its_run_and_leftovers_by_the_next() {
    let parent = tempfile::tempdir().unwrap();
    let root = TemporaryRoot::create_in(parent.path()).unwrap();
    let path = root.path().to_owned();
    let data = DataRoot::Temporary(root);
    let member = data.member("node1").unwrap();
    assert_eq!(member.path(), Some(path.join("node1").as_path()));
    drop(member);
    drop(data);
    assert!(!path.exists());

    // A killed process leaves its directory; an old one without a holder of its lock is removed.
    let old = std::time::SystemTime::now() - std::time::Duration::from_hours(1);
    let leave = |name: &str| {
        let left = parent.path().join(name);
        std::fs::create_dir(&left).unwrap();
        let lock = std::fs::File::create(left.join("lock")).unwrap();
        std::fs::File::open(&left)
            .unwrap()
            .set_modified(old)
            .unwrap();
        (left, lock)
    };
    let (dead, _) = leave("praline-data-dead");
    let (alive, lock) = leave("praline-data-alive");
    lock.lock().unwrap();
    let (foreign, _) = leave("another-program");
    let _root = TemporaryRoot::create_in(parent.path()).unwrap();
    assert!(!dead.exists());
    assert!(alive.exists() && foreign.exists());
    assert!(matches!(
        DataRoot::Memory.member("node1").unwrap(),
        DataLocation::Memory
    ));
}

#[test]
fn a_leftover_stays_while_it_is_the_data_directory_of_a_run() {
    let parent = tempfile::tempdir().unwrap();
    let rescued = parent.path().join("praline-data-rescued");
    let _member = NodeDir::open(&rescued, "node1").unwrap();
    std::fs::File::create(rescued.join("lock")).unwrap();
    let old = std::time::SystemTime::now() - std::time::Duration::from_hours(1);
    let dir = std::fs::File::open(&rescued).unwrap();
    dir.set_modified(old).unwrap();
    let _root = TemporaryRoot::create_in(parent.path()).unwrap();
    assert!(rescued.exists());
}

/// All users can write to the directory for temporary files.
#[cfg(unix)]
#[test]
fn a_pipe_instead_of_a_lock_file_does_not_block_the_start() {
    let parent = tempfile::tempdir().unwrap();
    let trap = parent.path().join("praline-data-x");
    std::fs::create_dir(&trap).unwrap();
    let made = std::process::Command::new("mkfifo")
        .arg(trap.join("lock"))
        .status();
    assert!(made.unwrap().success());
    let old = std::time::SystemTime::now() - std::time::Duration::from_hours(1);
    let dir = std::fs::File::open(&trap).unwrap();
    dir.set_modified(old).unwrap();
    let (done, started) = std::sync::mpsc::channel();
    let path = parent.path().to_owned();
    // The start runs on a thread, so that the test ends even if the start hangs.
    std::thread::spawn(move || done.send(TemporaryRoot::create_in(&path).is_ok()));
    let limit = std::time::Duration::from_secs(20);
    assert_eq!(started.recv_timeout(limit), Ok(true));
    assert!(trap.exists());
}

#[test]
fn request_ids_never_repeat() {
    let (one, two) = (
        clock::SystemEnvironment::new(None).unwrap(),
        clock::SystemEnvironment::new(None).unwrap(),
    );
    let ids: BTreeSet<_> = (0..1000)
        .flat_map(|_| [one.request_id(), two.request_id()])
        .collect();
    assert_eq!(ids.len(), 2000);
}

#[test]
fn members_on_several_machines_are_not_one_process() {
    let mut config = cluster(2);
    config.members[1].member.peer_address = "10.0.0.2:3000".to_owned();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let printer = crate::telemetry::Printer::with_outputs(
        crate::telemetry::Format::Quiet,
        crate::telemetry::Style::default(),
        std::io::sink(),
        std::io::sink(),
    );
    let members = Members::All {
        root: dir::data_dir::DataRoot::Memory,
        restore: None,
    };
    let starting = Box::pin(start(config, members, Mnemonic::Named, &printer));
    let error = runtime.block_on(starting).err().unwrap();
    assert!(matches!(error, NodeError::NotOneMachine { .. }));
}

/// `--state` and `--dump-state` into a missing directory fail before anything runs.
#[test]
fn a_dump_that_could_not_be_written_ends_the_start() {
    let dir = std::env::temp_dir().join(format!("praline-dump-{}", std::process::id()));
    let dumps = |path: std::path::PathBuf| {
        let mut files = super::DumpFiles::default();
        files.dump = Some(path);
        files
    };
    let error = dumps(dir.join("none/state.json")).check().unwrap_err();
    assert!(error.to_string().contains("make the directory"), "{error}");
    let error = dumps(std::env::temp_dir().join("no-such-directory/"))
        .check()
        .unwrap_err();
    assert!(error.to_string().contains("make the directory"), "{error}");
    std::fs::create_dir_all(&dir).unwrap();
    for path in [dir.join("state.json"), dir.clone()] {
        dumps(path).check().unwrap();
    }
    // Nothing is left behind.
    assert_eq!(std::fs::read_dir(&dir).unwrap().count(), 0);
    std::fs::remove_dir(&dir).unwrap();
}

/// A removal that a power failure interrupted must not keep the node from starting.
#[test]
fn an_interrupted_removal_of_a_backup_is_completed() {
    let root = tempfile::tempdir().unwrap();
    let data = DataLocation::Disk(NodeDir::open(root.path(), "node1").unwrap());
    let (dir, storage) = (data.path().unwrap(), storage::NodeStorage::new(&data));
    let chain = dir.join(praline_chain::disk::FILE_NAME);
    for has_chain in [true, false] {
        for has_rest in [true, false] {
            std::fs::create_dir(dir.join("log")).unwrap();
            if has_chain {
                std::fs::write(&chain, "a chain").unwrap();
            }
            if has_rest {
                std::fs::create_dir(dir.join("log.unused")).unwrap();
            }
            storage.remove_all().unwrap();
            assert!(!chain.exists() && !storage.has_log());
            assert!(!dir.join("log.unused").exists());
        }
    }
}

/// A suspended process must not delay its next dump.
#[cfg(unix)]
#[test]
fn waiting_does_not_count_as_work() {
    let pause = std::time::Duration::from_millis(100);
    let ((), cpu_time) = super::clock::timed(|| std::thread::sleep(pause));
    assert!(cpu_time < pause / 2, "{cpu_time:?}");
}
