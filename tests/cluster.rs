//! Tests whole clusters of real processes, with real sockets and disks.
//!
//! All modules are one binary, because each binary links all crates again. `clients/` tests a healthy chain with real
//! client libraries.

#![cfg(unix)]
#![allow(clippy::unwrap_used, clippy::print_stderr)]

mod harness;

#[path = "cluster/abuse.rs"]
mod abuse;
#[path = "cluster/amsterdam.rs"]
mod amsterdam;
#[path = "cluster/backup.rs"]
mod backup;
#[path = "cluster/certificates.rs"]
mod certificates;
#[path = "cluster/cheats.rs"]
mod cheats;
#[path = "cluster/clock_steps.rs"]
mod clock_steps;
#[path = "cluster/command_line.rs"]
mod command_line;
#[path = "cluster/crashes.rs"]
mod crashes;
#[path = "cluster/damage.rs"]
mod damage;
#[path = "cluster/dumps.rs"]
mod dumps;
#[path = "cluster/earlier_programs.rs"]
mod earlier_programs;
#[path = "cluster/endurance.rs"]
mod endurance;
#[path = "cluster/examples.rs"]
mod examples;
#[path = "cluster/execution_apis.rs"]
mod execution_apis;
#[path = "cluster/faults.rs"]
mod faults;
#[path = "cluster/first_hour.rs"]
mod first_hour;
#[path = "cluster/flags.rs"]
mod flags;
#[path = "cluster/fork.rs"]
mod fork;
#[path = "cluster/golden.rs"]
mod golden;
#[path = "cluster/heartbeats.rs"]
mod heartbeats;
#[path = "cluster/heavy_work.rs"]
mod heavy_work;
#[path = "cluster/identity.rs"]
mod identity;
#[path = "cluster/limits.rs"]
mod limits;
#[path = "cluster/load.rs"]
mod load;
#[path = "cluster/majority.rs"]
mod majority;
#[path = "cluster/membership.rs"]
mod membership;
#[path = "cluster/memory.rs"]
mod memory;
#[path = "cluster/methods.rs"]
mod methods;
#[path = "cluster/model.rs"]
mod model;
#[path = "cluster/namespaces.rs"]
mod namespaces;
#[path = "cluster/node_bindings.rs"]
mod node_bindings;
#[path = "cluster/properties.rs"]
mod properties;
#[path = "cluster/ranges.rs"]
mod ranges;
#[path = "cluster/readme.rs"]
mod readme;
#[path = "cluster/replay.rs"]
mod replay;
#[path = "cluster/rules.rs"]
mod rules;
#[path = "cluster/secrets.rs"]
mod secrets;
#[path = "cluster/starts.rs"]
mod starts;
#[path = "cluster/tokens.rs"]
mod tokens;
#[path = "cluster/transfer.rs"]
mod transfer;
#[path = "cluster/writes.rs"]
mod writes;
