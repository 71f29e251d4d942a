//! Tests that `cargo run` and all test commands compile each library with the same features.

#![allow(clippy::unwrap_used)]

use std::{collections::BTreeSet, fs, path::Path, process::Command};

/// Returns the packages that cargo builds with these arguments, each followed by its features.
fn builds(arguments: &[&str]) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args([
            "tree",
            "--locked",
            "--prefix=none",
            "--color=never",
            "--format={p} {f}",
        ])
        .args(arguments)
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../.."))
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    let text = String::from_utf8(output.stdout).unwrap();
    let lines = text.lines().filter(|line| !line.is_empty());
    lines
        .map(|line| line.trim_end_matches(" (*)").to_owned())
        .collect()
}

#[test]
fn the_tests_reuse_the_build_of_cargo_run() {
    let rebuilt = &builds(&["--edges=no-dev"]) - &builds(&["--workspace"]);
    assert!(
        rebuilt.is_empty(),
        "src/build/one_build/Cargo.toml lacks features of {rebuilt:#?}"
    );
}

#[test]
fn the_tests_of_one_member_reuse_the_libraries_of_the_workspace() {
    let mut rebuilt = &builds(&["--workspace"]) - &builds(&["--package=praline-test-features"]);
    rebuilt = &rebuilt - &builds(&["--workspace", "--depth=0"]);
    assert!(
        rebuilt.is_empty(),
        "src/build/test_features/Cargo.toml lacks {rebuilt:#?}"
    );
}

#[test]
fn no_crate_brings_failpoints_into_a_release() {
    let members = builds(&["--workspace", "--depth=0"]);
    let types = members
        .iter()
        .find(|line| line.starts_with("praline-types "))
        .unwrap();
    assert!(!types.ends_with("failpoints"), "{types}");
}

/// Returns whether a Rust file below this path defines a test.
fn has_tests(path: &Path) -> bool {
    if let Ok(mut entries) = fs::read_dir(path) {
        return entries.any(|entry| has_tests(&entry.unwrap().path()));
    }
    let is_test = |line: &str| line == "#[test]" || line.starts_with("#[tokio::test");
    path.extension().is_some_and(|extension| extension == "rs")
        && fs::read_to_string(path)
            .unwrap()
            .lines()
            .map(str::trim)
            .any(is_test)
}

#[test]
fn a_plain_cargo_test_omits_no_member_that_has_tests() {
    let directories = |arguments: &[&str]| -> BTreeSet<String> {
        let directory =
            |line: &String| Some(line.split_once('(')?.1.rsplit_once(')')?.0.to_owned());
        builds(arguments)
            .iter()
            .map(|line| directory(line).unwrap())
            .collect()
    };
    let tested = directories(&["--depth=0"]);
    assert!(
        tested
            .iter()
            .any(|member| member.ends_with("rpc") && has_tests(member.as_ref()))
    );

    for omitted in &directories(&["--workspace", "--depth=0"]) - &tested {
        assert!(
            !has_tests(omitted.as_ref()),
            "`default-members` lacks {omitted}"
        );
    }
}
