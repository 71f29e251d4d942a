//! Tries the options that name a file with the encodings and places that users' files have.

use crate::harness::{Program, Running, run, skip};
use serde_json::json;
use std::{
    fs::{self, Permissions},
    os::unix::fs::{PermissionsExt as _, symlink},
    path::Path,
    process::Command,
};

/// The options that read text: a command, the content of `FILE`, and words of the refusal. The
/// words prove that the content was decoded.
#[rustfmt::skip]
const READERS: [(&str, &str, &str); 10] = [
    ("--config FILE", "canary = 1", "`canary`"),
    ("--genesis FILE", r#"{"config": {"chainId": "canary"}}"#, "canary"),
    ("--init FILE", r#"{"config": {"chainId": "canary"}}"#, "canary"),
    ("--port 0 --load-state FILE", r#"{"praline": {"format": 987}}"#, "format 987"),
    ("--port 0 --state FILE", r#"{"praline": {"format": 987}}"#, "format 987"),
    ("--port 0 --fork-offline --fork-facts FILE", r#"{"format": 987}"#, "format 987"),
    ("--port 0 --retries 0 --fork-url-file FILE", "http://127.0.0.1:PORT\r\n", "127.0.0.1:PORT"),
    ("gas --url http://127.0.0.1:PORT --compare FILE", r#""canary""#, "canary"),
    ("verify FILE", r#""canary""#, "canary"),
    ("node --config keyed.toml --node node1", "KEY", "PUBLIC"),
];

/// The options with which a node writes a file.
const WRITERS: [&str; 7] = [
    "state",
    "fork-facts",
    "coverage",
    "gas-report",
    "config-out",
    "account-keys-path",
    "log-file",
];

/// These read binary data, only create new files, or share the code of another row.
const OTHERS: [&str; 6] = [
    "dump-state",
    "import-chain",
    "restore",
    "out",
    "key-file",
    "lcov",
];

#[test]
fn each_option_that_names_a_file_has_a_row() {
    let manual = include_str!("../../../docs/options.md");
    let options = manual.lines().filter_map(|line| {
        line.strip_prefix("| `--")?
            .split('`')
            .next()?
            .split_once(' ')
    });
    let names: Vec<_> = options
        .filter(|(_, value)| value.contains("<FILE"))
        .collect();
    assert!(names.len() > WRITERS.len());
    for (name, _) in names {
        let is_read = READERS
            .iter()
            .any(|row| row.0.contains(&format!("--{name} FILE")));
        assert!(
            is_read || WRITERS.contains(&name) || OTHERS.contains(&name),
            "--{name}"
        );
    }
}

fn encodings(text: &str) -> [Vec<u8>; 3] {
    let marked = format!("\u{feff}{text}");
    [
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        marked.into_bytes(),
    ]
}

#[tokio::test]
async fn each_text_is_read_in_any_encoding_through_a_link() {
    let dir = tempfile::tempdir().unwrap();
    let (file, port) = (dir.path().join("real"), crate::harness::free_ports(2));
    symlink("real", dir.path().join("FILE")).unwrap();
    let keys = run(dir.path(), ["keys", "--count=2"]).await.stdout;
    let keys: Vec<_> = keys.split('"').skip(1).step_by(2).collect();
    let member = format!(
        "[[member]]\nname = 'node1'\nkey_file = 'FILE'\npublic_key = '{}'\n\
         rpc = '127.0.0.1:{port}'\npeer = '127.0.0.1:{}'",
        keys[2],
        port + 1
    );
    fs::write(dir.path().join("keyed.toml"), member).unwrap();
    for row in READERS {
        let [command, content, words] = <[&str; 3]>::from(row).map(|text| {
            text.replace("PORT", &port.to_string())
                .replace("PUBLIC", keys[0])
                .replace("KEY", keys[1])
        });
        for bytes in encodings(&content) {
            fs::write(&file, &bytes).unwrap();
            fs::set_permissions(&file, Permissions::from_mode(0o600)).unwrap();
            let said = Program::start(dir.path(), command.split(' '))
                .ended()
                .await
                .stderr;
            assert!(
                said.contains(&words),
                "{command}, {:x?}: {said}",
                &bytes[..3]
            );
        }
    }
}

/// Runs a fork that writes each file as `given/NAME`, and expects the content in `real/NAME`.
async fn write_all(dir: &Path, through: &[String]) {
    let network = Running::start(dir, 1, &["--ephemeral"]).await;
    let url = format!("http://127.0.0.1:{}", network.port);
    let start = async |through: &[String], place: &str| {
        let flags = WRITERS.map(|name| format!("--{name}={place}/{name}"));
        let mut flags: Vec<_> = flags.iter().map(String::as_str).collect();
        flags.extend(["--ephemeral", "--fork-url", &url]);
        Running::start_through(through, dir, 1, &flags).await
    };
    for place in ["real", "tmp"] {
        fs::create_dir(dir.join(place)).unwrap();
    }
    fs::set_permissions(dir, Permissions::from_mode(0o755)).unwrap();
    fs::set_permissions(dir.join("tmp"), Permissions::from_mode(0o777)).unwrap();
    start(&[], "real").await.stop().await;
    // Spaces mark the old content, and keep it readable.
    let (mark, files) = (
        " ".repeat(9),
        WRITERS.map(|name| dir.join("real").join(name)),
    );
    for file in &files {
        fs::write(file, fs::read_to_string(file).unwrap_or_default() + &mark).unwrap();
        fs::set_permissions(file, Permissions::from_mode(0o666)).unwrap();
    }

    let mut node = start(through, "given").await;
    // The node has not loaded this version of the dump, so it must keep a copy. The edit comes
    // before the block, whose dump could otherwise be under way and overwrite it.
    let old_dump = fs::read_to_string(&files[0]).unwrap() + &mark;
    fs::write(&files[0], &old_dump).unwrap();
    node.ask("evm_mine", json!([])).await;
    let said = node.stop().await;
    for file in &files {
        assert!(
            !fs::read_to_string(file).unwrap().ends_with(&mark),
            "{}: {said}",
            file.display()
        );
    }
    let kept = said
        .split('`')
        .find(|word| word.contains("state.") && word.contains(".kept"));
    assert_eq!(
        fs::read_to_string(dir.join(kept.expect(&said))).unwrap(),
        old_dump
    );
}

/// Returns the words that run a script, which gets the program and its flags as arguments.
fn shell(before: &[&str], script: &str) -> Vec<String> {
    [before, &["sh", "-ec", script, "sh"]]
        .concat()
        .into_iter()
        .map(str::to_owned)
        .collect()
}

fn succeeds(script: &str) -> bool {
    Command::new("sh")
        .args(["-c", script])
        .output()
        .unwrap()
        .status
        .success()
}

/// Returns the words that run the program as the user of the image, after `prepare`. It starts from
/// a descriptor, because that user may not reach its directory.
pub(crate) fn as_image_user(prepare: &str) -> Option<Vec<String>> {
    let switch = "setpriv --reuid=10001 --regid=10001 --clear-groups";
    if !succeeds(&format!("{switch} true")) {
        skip("needs root and setpriv to change the user");
        return None;
    }
    Some(shell(
        &[],
        &format!(r#"{prepare}; exec 9<"$1"; shift; exec {switch} /proc/self/fd/9 "$@""#),
    ))
}

#[tokio::test]
async fn each_file_is_written_through_a_link() {
    let dir = tempfile::tempdir().unwrap();
    let script = r#"mkdir given; for file in real/*; do ln -s ../$file given; done; exec "$@""#;
    write_all(dir.path(), &shell(&[], script)).await;
}

#[tokio::test]
async fn each_file_is_written_in_a_directory_of_another_user() {
    if let Some(through) = as_image_user("ln -s real given; export TMPDIR=$PWD/tmp") {
        write_all(tempfile::tempdir().unwrap().path(), &through).await;
    }
}

#[tokio::test]
async fn each_file_is_written_if_it_is_mounted_alone() {
    if !succeeds("unshare --mount true") {
        return skip("needs root and unshare to mount files");
    }
    let script = r#"cp -r real given; for name in $(ls real); do mount --bind real/$name given/$name; done; exec "$@""#;
    write_all(
        tempfile::tempdir().unwrap().path(),
        &shell(&["unshare", "--mount"], script),
    )
    .await;
}
