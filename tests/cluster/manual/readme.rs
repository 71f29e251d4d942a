//! Runs the commands and snippets of the manual as printed, in network namespaces, because they use the default ports.

use super::tools::{client_tools, path_with, read};
use crate::harness::{free_ports, skip};
use std::{
    net::{TcpListener, TcpStream},
    process::{Command, Output},
};

/// Runs a shell script in an empty directory and a new network namespace, and returns its output. `None`: this
/// machine lacks namespaces or cast.
fn runs(script: &str) -> Option<String> {
    let tools = client_tools()?;
    let has_namespaces = Command::new("unshare")
        .args(["-rn", "ip", "link", "set", "lo", "up"])
        .status()
        .is_ok_and(|status| status.success());
    if !has_namespaces {
        skip("needs network namespaces");
        return None;
    }
    let script = format!(
        "set -em\nip link set lo up\ntrap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT\n\
         expect() {{ [[ $2 == \"$1\" ]] || {{ echo \"wanted $1, got $2\"; exit 1; }}; }}\n{script}"
    );
    let dir = tempfile::tempdir().unwrap();
    let output = Command::new("unshare")
        .args(["-rn", "bash", "-c", &script])
        .current_dir(dir.path())
        .env("PATH", path_with(&tools))
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{script}\n{}\n{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    Some(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns the first block of a language after some text.
fn block_after<'a>(text: &'a str, mark: &str, language: &str) -> &'a str {
    let rest = text.split_once(mark).expect("the text is there").1;
    let start = format!("```{language}\n");
    let block = rest.split_once(&start).expect("the block is there").1;
    block.split("```").next().unwrap_or_default()
}

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

#[test]
fn the_five_minutes_go_as_printed() {
    let script = format!("bash '{ROOT}/tests/cluster/manual/readme.sh' '{ROOT}/README.md'");
    if let Some(printed) = runs(&script) {
        assert!(printed.contains("has survived"), "{printed}");
    }
}

#[test]
fn the_first_script_sends_at_one_node_and_reads_at_another() {
    let readme = read("README.md");
    let code = block_after(&readme, "# Praline", "js");
    let wanted = code.rsplit_once("// ").unwrap().1;
    let script = format!(
        "praline >log &\npraline status >status\nln -s '{ROOT}/tests/clients/node_modules' .\n\
         cat >send.mjs <<'END'\n{code}END\nnode send.mjs\n"
    );
    if let Some(printed) = runs(&script) {
        assert_eq!(printed, wanted);
    }
}

/// Runs `scripts/cast-example.sh` on these ports, and checks that it leaves nothing behind.
fn cast_example(port: u16, peer_port: u16) -> Option<Output> {
    let tools = client_tools()?;
    let dir = tempfile::tempdir().unwrap();
    let output = Command::new(format!("{ROOT}/scripts/cast-example.sh"))
        .env("PATH", path_with(&tools))
        .env("TMPDIR", dir.path())
        .env("PORT", port.to_string())
        .env("PEER_PORT", peer_port.to_string())
        .output()
        .unwrap();

    assert_eq!(dir.path().read_dir().unwrap().count(), 0, "{output:?}");
    for peer_port in peer_port..peer_port + 3 {
        assert!(TcpStream::connect(("127.0.0.1", peer_port)).is_err());
    }
    Some(output)
}

#[test]
fn the_cast_example_passes_and_cleans_up() {
    let port = free_ports(6);
    if let Some(output) = cast_example(port, port + 3) {
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success(), "{output:?}");
        assert_eq!(printed.matches("ok: ").count(), 9, "{printed}");
    }
}

#[test]
fn the_cast_example_fails_if_another_program_has_its_port() {
    let port = free_ports(6);
    let _other_program = TcpListener::bind(("127.0.0.1", port)).unwrap();
    if let Some(output) = cast_example(port, port + 3) {
        let printed = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success(), "{output:?}");
        assert!(printed.contains("node1 did not start"), "{printed}");
    }
}

#[test]
fn members_come_and_go_as_printed() {
    let readme = read("docs/clusters.md");
    let commands = block_after(&readme, "## Members that come and go", "sh");
    let mut script = String::from(
        "for node in node1 node2 node3; do praline node --node $node >$node.log & done\npraline status\n",
    );
    let mut count = 0;
    for command in commands.lines() {
        script.push_str(command);
        // The others return; this one runs until it is stopped.
        if command.starts_with("praline node ") {
            script.push_str(" >node4.log &\nuntil praline status --url http://127.0.0.1:8548; do sleep 0.1; done");
        }
        script.push('\n');
        count += 1;
    }
    assert!(count >= 6, "{commands}");
    script.push_str("praline member list | tee list\ngrep -q node4 list\n! grep -q node2 list\n");
    runs(&script);
}

#[test]
fn the_snippet_for_foundry_works() {
    let readme = read("docs/migrating.md");
    let foundry = block_after(&readme, "Foundry, `foundry.toml`", "toml");
    let script = format!(
        "praline >log &\npraline status\n\
         cat >foundry.toml <<'END'\n{foundry}END\nexpect 31337 \"$(cast chain-id -r n2)\"\n"
    );
    runs(&script);
}

#[test]
fn the_command_in_place_of_anvil_and_ganache_takes_one_port_and_the_chain_id() {
    let readme = read("docs/migrating.md");
    let section = readme.split_once("**Instead of anvil or ganache:**");
    let mut code = section.unwrap().1.split('`').skip(1).step_by(2);
    let (command, flag) = (code.next().unwrap(), code.next().unwrap());
    runs(&format!(
        "{command} {flag} >one &\npraline status --url http://127.0.0.1:8545\n\
         expect 1337 \"$(cast chain-id)\"\n\
         {command} --port 8546 >two &\npraline status --url http://127.0.0.1:8546\n"
    ));
}
