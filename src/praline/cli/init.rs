//! `praline init`: writes the config of a new cluster on this machine, with fresh keys.

use super::{CliError, flags::InitFlags};
use crate::{
    config::{open_private, public_key_of},
    node::clock,
    telemetry::Printer,
};
use alloy::primitives::hex;
use ed25519_dalek::SigningKey;
use serde_json::json;
use std::{fmt::Write as _, fs::File, io::Write as _, ops::RangeInclusive};

pub(super) fn run(flags: &InitFlags, printer: &Printer) -> Result<(), CliError> {
    let path = &flags.file;
    let text = config_text(flags)?;
    open_private(File::options().write(true).create_new(true), path)
        .and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(|source| CliError::Write {
            path: path.clone(),
            source,
        })?;

    let file = path.display();
    printer.text(format!(
        "Wrote `{file}`, with fresh keys. To start each of its nodes, run this in a terminal of \
         its own:\n\n    praline node --config {file}"
    ));
    printer.json(&json!({ "event": "written", "config": path.to_string_lossy() }));
    Ok(())
}

fn config_text(flags: &InitFlags) -> Result<String, CliError> {
    let rpc_ports = ports("--port", flags.port, flags.nodes)?;
    let peer_ports = ports("--peer-port", flags.peer_port, flags.nodes)?;
    if rpc_ports.clone().any(|port| peer_ports.contains(&port)) {
        return Err(CliError::Flag {
            flag: "--peer-port",
            reason: "the ports for peers overlap with those for clients".to_owned(),
        });
    }

    // The default directory would be shared with every other config beside this one.
    let name = flags.file.file_stem().unwrap_or_default().to_string_lossy();
    let data_dir = toml::Value::from(format!(".praline-{name}"));
    let mut text = format!(
        "# A Praline cluster. Each member's secret key proves its identity to the others.\n\n\
         [chain]\nchain_id = 31337\n\n\
         [storage]\ndata_dir = {data_dir} # Delete this directory to start over.\n"
    );

    for (number, (rpc_port, peer_port)) in (1..).zip(rpc_ports.zip(peer_ports)) {
        let key = SigningKey::from_bytes(&clock::random_bytes()?);
        let _ = write!(
            text,
            "\n[[member]]\nname = \"node{number}\"\n\
             rpc = \"127.0.0.1:{rpc_port}\"\npeer = \"127.0.0.1:{peer_port}\"\n\
             public_key = \"{}\"\nsecret_key = \"{}\"\n",
            public_key_of(&key),
            hex::encode(key.to_keypair_bytes()),
        );
    }
    Ok(text)
}

/// Returns one port for each node, beginning with the value of `flag`.
fn ports(flag: &'static str, first: u16, nodes: u16) -> Result<RangeInclusive<u16>, CliError> {
    let last = first.checked_add(nodes - 1).ok_or_else(|| CliError::Flag {
        flag,
        reason: format!("{nodes} ports from {first} on would end above 65535"),
    })?;
    Ok(first..=last)
}
