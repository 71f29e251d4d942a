#![allow(clippy::unwrap_used)]

use super::*;
use alloy::primitives::{hex, keccak256};
use serde_json::json;
use std::sync::Arc;

const SOURCE: &str = "contract A {\n    error No();\n}\n";

struct Project(tempfile::TempDir);

impl Project {
    fn new(files: &[(&str, Value)]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let project = Self(dir);
        for (path, json) in files {
            project.write(path, &json.to_string());
        }
        project
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.0.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn artifacts(&self) -> Artifacts {
        Artifacts::of(Layout::around(&self.0.path().join("out")), DEFAULT_LIMIT)
    }
}

fn foundry() -> Project {
    let artifact = json!({
        "abi": [{"type": "error", "name": "No", "inputs": []}],
        "bytecode": {"object": "0x6001", "sourceMap": "0:5:1:-:0"},
        "deployedBytecode": {"object": "0x01", "sourceMap": "1:2:1:-:0;;3:1:0"},
        "metadata": {
            "settings": {"compilationTarget": {"src/A.sol": "A"}},
            "sources": {"src/A.sol": {"keccak256": hex::encode_prefixed(keccak256(SOURCE))}},
        },
        "id": 1,
    });
    let build = json!({"id": "x", "source_id_to_path": {"0": "lib/B.sol", "1": "src/A.sol"}});
    let project = Project::new(&[
        ("out/A.sol/A.json", artifact),
        ("out/build-info/x.json", build),
        ("out/A.t.sol/Test.json", json!({"abi": []})),
        ("secret.json", json!({"abi": []})),
    ]);
    project.write("src/A.sol", SOURCE);
    project
}

#[test]
fn an_artifact_of_foundry_leads_to_its_source() {
    let project = foundry();
    let artifacts = project.artifacts();
    let listed = artifacts.list();
    let paths: Vec<_> = listed
        .iter()
        .map(|artifact| artifact.path.as_str())
        .collect();
    assert_eq!(paths, ["A.sol/A.json"], "tests and builds are left out");
    assert!(listed[0].modified_ms > 1_000_000_000_000);
    let artifact = artifacts.read("A.sol/A.json").unwrap();
    assert_eq!(artifact.name, "A");
    assert_eq!(artifact.source.unwrap(), "src/A.sol");
    assert_eq!(artifact.bytecode.unwrap(), "0x6001");
    assert_eq!(artifact.abi[0]["name"], "No");
    let sources = artifacts.sources("A.sol/A.json").unwrap();
    assert_eq!(sources.runtime.unwrap(), "1:2:1:-:0;;3:1:0");
    let source = ("src/A.sol".to_owned(), SOURCE.to_owned());
    assert_eq!(sources.texts, [(1, source)].into());
    assert!(artifacts.bundle("A.sol/A.json").unwrap().edited.is_empty());
    // The lines of a changed source would not match the source map.
    project.write("src/A.sol", &SOURCE.replace("No", "Yes"));
    assert!(artifacts.sources("A.sol/A.json").unwrap().texts.is_empty());
    assert_eq!(
        artifacts.bundle("A.sol/A.json").unwrap().edited,
        ["src/A.sol"]
    );
}

#[test]
fn hardhat_keeps_sources_with_its_builds() {
    let code = json!({"object": "01", "sourceMap": "0:1:7"});
    let contract = json!({"evm": {"bytecode": code, "deployedBytecode": code}});
    let output =
        |path: &str| json!({"contracts": {path: {"A": contract}}, "sources": {path: {"id": 7}}});
    let input = |path: &str| json!({"sources": {path: {"content": SOURCE}}});
    let artifact = json!({
        "contractName": "A", "sourceName": "contracts/A.sol", "abi": [], "bytecode": "0x", "deployedBytecode": "0x",
    });
    let mut third = artifact.clone();
    third["inputSourceName"] = json!("project/contracts/A.sol");
    third["buildInfoId"] = json!("b3");
    let project = Project::new(&[
        ("out/two/A.json", artifact),
        (
            "out/two/A.dbg.json",
            json!({"buildInfo": "../../build-info/b2.json"}),
        ),
        (
            "out/build-info/b2.json",
            json!({"input": input("contracts/A.sol"), "output": output("contracts/A.sol")}),
        ),
        ("out/three/A.json", third),
        (
            "out/build-info/b3.json",
            json!({"input": input("project/contracts/A.sol")}),
        ),
        (
            "out/build-info/b3.output.json",
            json!({"output": output("project/contracts/A.sol")}),
        ),
    ]);
    for path in ["two/A.json", "three/A.json"] {
        let sources = project.artifacts().sources(path).unwrap();
        assert_eq!(sources.runtime.unwrap(), "0:1:7", "{path}");
        assert_eq!(sources.texts[&7].1, SOURCE, "{path}");
    }
}

#[test]
fn no_other_file_can_be_named() {
    let project = foundry();
    let artifacts = project.artifacts();
    let secret = project.0.path().join("secret.json");
    #[cfg(unix)]
    std::os::unix::fs::symlink(&secret, project.0.path().join("out/link.json")).unwrap();
    for path in [
        "../secret.json",
        "A.sol/../../secret.json",
        secret.to_str().unwrap(),
        "link.json",
        "A.sol",
        "",
    ] {
        let refused = artifacts.read(path);
        assert!(
            matches!(refused, Err(ArtifactError::Unknown(_))),
            "{path}: {refused:?}"
        );
    }
    assert_eq!(
        Artifacts::of(Layout::around(&secret), DEFAULT_LIMIT).list(),
        []
    );
}

#[test]
fn the_artifacts_of_a_hardhat_project_are_found_after_its_compilation() {
    let project = Project::new(&[("test/deep/a.json", json!({}))]);
    let inside = project.0.path().join("test/deep");
    assert!(project_around(&inside).is_none());
    project.write("hardhat.config.ts", "");
    let found = project_around(&inside).unwrap().to_owned();
    let artifacts = Directories::new(found, DEFAULT_LIMIT);
    let compile = |dir: &str, name: &str| {
        project.write(&format!("{dir}/build-info/1.json"), "{}");
        project.write(&format!("{dir}/{name}"), r#"{"abi": []}"#);
        let listed = artifacts.list().into_iter();
        listed.map(|artifact| artifact.path).collect::<Vec<_>>()
    };
    assert!(compile("node_modules/artifacts", "Foreign.json").is_empty());
    project.write("other/foundry.toml", "");
    assert!(compile("other/out", "Foreign.json").is_empty());
    assert_eq!(compile("abis", "Any.json"), ["Any.json"]);
    assert_eq!(compile("build/artifacts", "Moved.json"), ["Moved.json"]);
    assert_eq!(compile("artifacts", "Default.json"), ["Default.json"]);
}

fn names(index: &Index) -> Vec<&str> {
    let contracts = index.contracts().iter();
    contracts.map(|contract| contract.name.as_str()).collect()
}

fn plain(code: &str) -> Value {
    json!({"abi": [], "bytecode": "0x", "deployedBytecode": code})
}

#[test]
fn each_tool_of_a_project_has_its_directory() {
    let project = Project::new(&[
        ("forge/built/A.sol/A.json", plain("0x01")),
        ("forge/built/build-info/1.json", json!({})),
        ("out/Stale.json", plain("0x04")),
        ("artifacts/B.sol/B.json", plain("0x02")),
        ("build/contracts/C.json", plain("0x03")),
    ]);
    let config = "[profile.ci]\nout = 'out'\n[profile.default] # all\noutput = 'x'\n out = \"forge/built\" # here";
    project.write("foundry.toml", config);
    project.write("hardhat.config.cjs", "");
    project.write("truffle-config.js", "");
    let directories = Directories::new(project.0.path().to_owned(), DEFAULT_LIMIT);
    assert_eq!(names(&directories.index()), ["A", "B", "C"]);
    assert_eq!(directories.read("C.json").unwrap().name, "C");
}

#[test]
fn the_directory_is_listed_after_a_compilation_and_once_for_each_unknown_code() {
    let project = Project::new(&[("out/A.sol/A.json", plain("0x01"))]);
    let directories = Directories::new(project.0.path().join("out"), DEFAULT_LIMIT);
    let first = directories.index();
    assert!(directories.find_new(&[9], false).is_none());
    // A file in a subdirectory does not change the directory's own time.
    project.write("out/A.sol/B.json", &plain("0x02").to_string());
    project.write("out/A.sol/C.json", &plain("0x09").to_string());
    assert_eq!(names(&directories.index()), ["A"]);
    assert!(directories.find_new(&[9], false).is_none());
    assert_eq!(directories.find_new(&[2], false).unwrap().name, "B");
    let second = directories.index();
    assert_eq!(names(&second), ["A", "B", "C"]);
    let [before, after] = [&first, &second].map(|index| &index.contracts()[0]);
    assert!(Arc::ptr_eq(before, after), "an unchanged file is read once");
    project.write("out/A.sol/D.json", &plain("0x04").to_string());
    project.write("out/build-info/1.json", "{}");
    assert_eq!(names(&directories.index()), ["A", "B", "C", "D"]);
    fs::remove_dir_all(project.0.path().join("out")).unwrap();
    assert!(directories.index().contracts().is_empty());
}

#[test]
fn a_remembered_contract_has_its_sources_after_they_have_changed() {
    let project = foundry();
    let open = || Directories::new(project.0.path().join("out"), DEFAULT_LIMIT).index();
    let bundle = open().contracts()[0].bundle().unwrap();
    assert!(bundle.is_complete);
    // These bytes are in archives.
    let hash = keccak256(SOURCE);
    let metadata = Value::from(bundle.record.metadata.clone());
    let expected = format!(
        r#"{{"name":"A","source":"src/A.sol","abi":{},"bytecode":"0x6001","deployedBytecode":"0x01","sourceMap":"0:5:1:-:0","deployedSourceMap":"1:2:1:-:0;;3:1:0","storageLayout":null,"metadata":{metadata},"sources":{{"src/A.sol":{{"id":1,"hash":"{hash}"}}}}}}"#,
        bundle.record.abi
    );
    assert_eq!(bundle.record.encode(), expected);
    project.write("src/A.sol", &SOURCE.replace("No", "Yes"));
    let remembered = Index::new(vec![Arc::new(Compiled::from(bundle))]);
    let known = super::Project::new(open(), Arc::new(remembered));
    let contract = known.contract(&[1], false).unwrap();
    assert_eq!(contract.source_map(false).unwrap().1[&1].text, SOURCE);
    assert_eq!(known.all().len(), 1);
}

#[test]
fn a_build_without_metadata_gives_the_imports_and_the_settings() {
    let code = json!({"object": "01", "sourceMap": "0:1:0"});
    let source =
        |id: u32, import: &str| json!({"id": id, "ast": {"nodes": [{}, {"absolutePath": import}]}});
    let sources = json!({"A": source(0, "I"), "I": source(1, "J"), "J": source(2, "A"), "Other": source(3, "A")});
    let output =
        json!({"contracts": {"A": {"A": {"evm": {"deployedBytecode": code}}}}, "sources": sources});
    let text = json!({"content": SOURCE});
    let input = json!({
        "sources": {"A": text, "I": text, "J": text, "Other": text},
        "settings": {"viaIR": true, "outputSelection": {}},
    });
    let artifact = json!({"contractName": "A", "sourceName": "A", "abi": [], "buildInfoId": "b"});
    let project = Project::new(&[
        ("out/A.json", artifact),
        (
            "out/build-info/b.json",
            json!({"solcLongVersion": "0.8.37", "input": input}),
        ),
        ("out/build-info/b.output.json", json!({"output": output})),
    ]);
    let record = project.artifacts().bundle("A.json").unwrap().record;
    assert_eq!(record.sources.keys().collect::<Vec<_>>(), ["A", "I", "J"]);
    let metadata: Value = serde_json::from_str(&record.metadata.unwrap()).unwrap();
    assert_eq!(metadata["compiler"]["version"], "0.8.37");
    assert_eq!(
        metadata["settings"],
        json!({"viaIR": true, "compilationTarget": {"A": "A"}})
    );
}

#[test]
fn coverage_leaves_out_a_deleted_source_whose_artifact_remains() {
    let project = Project::new(&[]);
    let text = "contract A { function f() public {} }";
    for name in ["A", "B"] {
        let path = format!("src/{name}.sol");
        let metadata = json!({"sources": {&path: {"keccak256": keccak256(text)}}});
        let artifact = json!({"abi": [], "metadata": metadata});
        project.write(&format!("out/{name}.json"), &artifact.to_string());
        project.write(&path, text);
    }
    let index = Directories::new(project.0.path().join("out"), DEFAULT_LIMIT).index();
    let known = super::Project::new(index, Arc::default());
    let paths = || {
        let files = crate::Coverage::default().report(&known, &[]).files;
        files.into_iter().map(|file| file.path).collect::<Vec<_>>()
    };
    assert_eq!(paths(), ["src/A.sol", "src/B.sol"]);
    fs::remove_file(project.0.path().join("src/B.sol")).unwrap();
    assert_eq!(paths(), ["src/A.sol"]);
}

#[test]
fn a_file_that_was_read_half_written_counts_once_it_is_whole() {
    let project = foundry();
    let directories = Directories::new(project.0.path().join("out"), DEFAULT_LIMIT);
    let read = || format!("{:?}", directories.sources("A.sol/A.json"));
    let expected = read();
    assert!(expected.contains("error No"), "{expected}");

    for name in ["out/A.sol/A.json", "out/build-info/x.json", "src/A.sol"] {
        let path = project.0.path().join(name);
        let whole = fs::read(&path).unwrap();
        for length in 0..=whole.len() {
            fs::write(&path, &whole[..length]).unwrap();
            let file = fs::File::options().write(true).open(&path).unwrap();
            file.set_modified(UNIX_EPOCH + std::time::Duration::from_secs(length as u64))
                .unwrap();
            directories.listed_index();
            read();
        }
        assert_eq!(read(), expected, "{name}");
    }
}

#[cfg(unix)]
#[test]
fn a_pipe_in_the_project_does_not_stall_a_listing() {
    for name in [".env", "remappings.txt", "base.toml", "out/Pipe.json"] {
        let project = foundry();
        project.write("foundry.toml", "[profile.default]\nextends = 'base.toml'");
        let mkfifo = std::process::Command::new("mkfifo")
            .arg(project.0.path().join(name))
            .status();
        assert!(mkfifo.unwrap().success());

        let (sender, receiver) = std::sync::mpsc::channel();
        let dir = project.0.path().to_owned();
        std::thread::spawn(move || sender.send(Directories::new(dir, DEFAULT_LIMIT).list().len()));
        let listed = receiver.recv_timeout(std::time::Duration::from_mins(1));
        assert_eq!(listed, Ok(1), "{name}");
    }
}
