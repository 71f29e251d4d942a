//! Tests that keys and passphrases are readable only for the user who runs the node.

use crate::harness::{Connection, run, single};
use serde_json::{Value, json};
use std::{fs, os::unix::fs::PermissionsExt as _};

const KEY: &str = "5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a";
const PASSPHRASE: &str = "correct-horse-battery";

#[tokio::test]
async fn secrets_are_in_no_log_or_backup_and_their_files_are_private() {
    let flags = [
        "--log-file",
        "node.log",
        "--log-bodies",
        "--config-out",
        "accounts.json",
        "--account-keys-path",
        "keys.json",
    ];
    let (program, dir, port) = single(&flags, &[]).await;
    let address = format!("127.0.0.1:{port}").parse().unwrap();
    let mut node = Connection::open(address).await.unwrap();
    let import = json!([format!("0x{KEY}"), PASSPHRASE]);
    let account = node.call("personal_importRawKey", import).await.unwrap();
    let transfer = json!({"from": account, "to": account});
    let almost = |text: &str| text[..text.len() - 1].to_owned();
    // All these calls have a secret and fail.
    for (method, params) in [
        (
            "personal_importRawKey",
            json!([format!("{}zz", almost(KEY)), PASSPHRASE]),
        ),
        ("personal_importRawKey", json!([{"key": KEY}])),
        (
            "personal_unlockAccount",
            json!([account, almost(PASSPHRASE)]),
        ),
        (
            "personal_sendTransaction",
            json!([transfer, almost(PASSPHRASE)]),
        ),
        ("eth_signTransaction", json!([transfer, almost(PASSPHRASE)])),
        ("personal_newAccount", json!([[PASSPHRASE]])),
        ("evm_addAccount", json!(["0x12", PASSPHRASE])),
        ("evm_removeAccount", json!([account, almost(PASSPHRASE)])),
    ] {
        let response = node.call(method, params.clone()).await;
        assert!(response.is_err(), "{method} {params}: {response:?}");
    }
    let url = format!("http://127.0.0.1:{port}");
    let saved = run(dir.path(), ["backup", "chain.backup", "--url", &url]).await;
    assert_eq!(saved.status.code(), Some(0), "{}", saved.stderr);
    program.signal("TERM");
    let ended = program.ended().await;

    let read = |name: &str| fs::read(dir.path().join(name)).unwrap();
    let log = String::from_utf8(read("node.log")).unwrap();
    assert!(log.contains("evm_removeAccount"), "{log}");
    for text in [&log, &ended.stdout, &ended.stderr] {
        assert!(!text.contains(&KEY[..60]), "{text}");
        assert!(!text.contains(&almost(PASSPHRASE)), "{text}");
    }
    let (backup, key) = (read("chain.backup"), alloy::hex::decode(KEY).unwrap());
    assert!(!backup.windows(key.len()).any(|part| part == key));
    let keys: Value = serde_json::from_slice(&read("keys.json")).unwrap();
    assert!(keys["private_keys"].is_object());
    for name in ["node.log", "accounts.json", "keys.json", "chain.backup"] {
        let mode = fs::metadata(dir.path().join(name)).unwrap().permissions();
        assert_eq!(mode.mode() & 0o777, 0o600, "{name}");
    }
}
