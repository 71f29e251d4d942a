//! Runs the commands and snippets of the manual as printed, in network namespaces, because they use the default ports.

use super::tools::{client_tools, path_with, read};
use crate::harness::skip;
use std::process::Command;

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
        "set -em\nip link set lo up\ntrap 'kill $(jobs -p) 2>/dev/null; wait' EXIT\n\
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

#[test]
fn the_five_minutes_go_as_printed() {
    let (readme, section) = (read("README.md"), "## Five minutes with cast");
    let commands = block_after(&readme, section, "sh");
    let wanted = block_after(&readme, section, "text");
    assert!(wanted.lines().count() >= 4, "{wanted}");
    let Some(printed) = runs(commands) else {
        return;
    };
    // Only the table of `praline status` comes first, and no banner.
    let (status, rest) = printed.split_at(printed.len().saturating_sub(wanted.len()));
    assert_eq!(rest, wanted, "{printed}");
    assert!(
        status.starts_with("NODE") && status.lines().count() < 10,
        "{printed}"
    );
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
