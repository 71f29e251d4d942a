//! `cluster_partition` and related methods: fault injection, if the cluster was started with `--allow-faults`.
//!
//! All methods return `{applied: [name…], unreachable: [name…]}`: the members that applied the command, and the others.
//! A refused command for a single member is an error. Any member accepts these methods, even while faults affect its
//! other responses.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{FromCall, Method, methods},
    protocol::{
        error::RpcError,
        format::{Json, List, Object, write_text},
        params::{Argument, Fields, Input},
    },
};
use praline_replica::faults::{
    Control, DEFAULT_LIMIT, EdgeFault, FaultCommand, FaultError, MAX_DELAY_MS, MAX_LIMIT, Report,
};
use praline_types::MemberId;
use std::{sync::Arc, time::Duration};

pub(super) const METHODS: &[Method] = methods![
    admin unreplicated "cluster_partition" => partition;
    admin unreplicated "cluster_heal" => heal;
    admin unreplicated "cluster_delay" => delay;
    admin unreplicated "cluster_drop" => lose;
    admin unreplicated "cluster_pause" => pause;
    admin unreplicated "cluster_resume" => resume;
    admin unreplicated "cluster_kill" => kill;
    admin unreplicated "cluster_rpcFault" => rpc_fault;
    read "cluster_faults" => list;
];

/// Provides fault injection, if the cluster was started with `--allow-faults`.
impl FromCall for Arc<Control> {
    async fn from_call(call: Call) -> Result<Self, RpcError> {
        call.node.faults.clone().ok_or_else(|| {
            RpcError::server("faults are off on this node; start its cluster with `--allow-faults`")
        })
    }
}

fn invalid(index: usize, error: &FaultError) -> RpcError {
    RpcError::invalid_argument(index, error.to_string())
}

/// Converts a duration from seconds to milliseconds.
fn limit_of(seconds: Option<f64>) -> Result<u64, FaultError> {
    let Some(seconds) = seconds else {
        return Ok(in_ms(DEFAULT_LIMIT));
    };
    if !(seconds > 0.0 && seconds <= MAX_LIMIT.as_secs_f64()) {
        return Err(FaultError::Limit(seconds.to_string()));
    }
    Ok(in_ms(Duration::from_secs_f64(seconds)).max(1))
}

fn in_ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Reads a duration from the parameter at a position.
fn limit(index: usize, seconds: Option<f64>) -> Result<u64, RpcError> {
    limit_of(seconds).map_err(|error| invalid(index, &error))
}

pub(super) fn report_json(report: &Report) -> Json {
    Json::object(|o| {
        for (key, names) in [
            ("applied", &report.applied),
            ("unreachable", &report.unreachable),
        ] {
            o.list(key, |list| {
                for name in names {
                    write_text(list.next(), name);
                }
            });
        }
    })
}

/// Sends a command to one member, and fails unless that member applies it.
async fn command_one(control: &Control, name: String, command: FaultCommand) -> RpcResult {
    let id = control.member(&name).map_err(|error| invalid(0, &error))?;
    let report = control.send(vec![(id, command)]).await;
    if report.applied.is_empty() {
        return Err(RpcError::server(FaultError::Refused(name).to_string()));
    }
    Ok(report_json(&report))
}

/// Sends a command to all reachable members.
async fn command_all(control: &Control, command: &FaultCommand) -> Report {
    let commands = control.all().into_iter().map(|id| (id, command.clone()));
    control.send(commands.collect()).await
}

/// Groups of members, by name.
struct Groups(Vec<Vec<String>>);

impl Argument for Groups {
    fn read(json: Input<'_>) -> Result<Self, String> {
        serde_json::from_str(json.text)
            .map(Self)
            .map_err(|_| r#"groups are lists of names: [["node1"], ["node2", "node3"]]"#.to_owned())
    }
}

/// Cuts the connections between groups. Members in no group form one more group.
async fn partition(
    control: Arc<Control>,
    Groups(groups): Groups,
    seconds: Option<f64>,
) -> RpcResult {
    let limit_ms = limit(1, seconds)?;
    let cuts = control
        .partition(&groups)
        .map_err(|error| invalid(0, &error))?;
    let commands = cuts
        .into_iter()
        .map(|(id, peers)| (id, FaultCommand::Cut { peers, limit_ms }));
    Ok(report_json(&control.send(commands.collect()).await))
}

/// Ends all faults on all members.
async fn heal(control: Arc<Control>) -> RpcResult {
    Ok(report_json(
        &command_all(&control, &FaultCommand::Heal).await,
    ))
}

/// The connections and the duration of a fault: `{from: [name…], to: [name…], jitter, seconds}`.
#[derive(Default)]
struct Links {
    /// The sending members; `None`: all.
    from: Option<Vec<String>>,
    /// The receiving members; `None`: all.
    to: Option<Vec<String>>,
    jitter_ms: u64,
    seconds: Option<f64>,
}

impl Argument for Links {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        Ok(Self {
            from: fields.get(&["from"])?,
            to: fields.get(&["to"])?,
            jitter_ms: fields.get(&["jitter"])?.unwrap_or_default(),
            seconds: fields.get(&["seconds"])?,
        })
    }
}

impl Links {
    /// Creates a command for each sending member.
    fn commands(
        &self,
        control: &Control,
        command: impl Fn(Vec<MemberId>, u64) -> FaultCommand,
    ) -> Result<Vec<(MemberId, FaultCommand)>, RpcError> {
        let members = |names: &Option<Vec<String>>| match names {
            None => Ok(control.all()),
            Some(names) => names.iter().map(|name| control.member(name)).collect(),
        };
        let members = |names| members(names).map_err(|error| invalid(1, &error));
        let (from, to) = (members(&self.from)?, members(&self.to)?);
        let limit_ms = limit(1, self.seconds)?;
        let commands = from.into_iter().map(|from| {
            let to = to.iter().copied().filter(|to| *to != from).collect();
            (from, command(to, limit_ms))
        });
        Ok(commands.collect())
    }
}

/// Delays messages between members, in milliseconds.
async fn delay(control: Arc<Control>, delay_ms: u64, links: Option<Links>) -> RpcResult {
    let links = links.unwrap_or_default();
    let jitter_ms = links.jitter_ms;
    for (index, ms) in [(0, delay_ms), (1, jitter_ms)] {
        if ms > MAX_DELAY_MS {
            return Err(invalid(index, &FaultError::Delay(ms)));
        }
    }
    let commands = links.commands(&control, |peers, limit_ms| FaultCommand::Delay {
        peers,
        delay_ms,
        jitter_ms,
        limit_ms,
    })?;
    Ok(report_json(&control.send(commands).await))
}

/// Drops messages between members with a probability.
async fn lose(control: Arc<Control>, probability: f64, links: Option<Links>) -> RpcResult {
    if !(0.0..=1.0).contains(&probability) {
        return Err(invalid(
            0,
            &FaultError::Probability(probability.to_string()),
        ));
    }
    #[allow(clippy::cast_sign_loss)] // checked above to be between 0 and 1
    let per_mille = (probability * 1000.0).round() as u16;
    let links = links.unwrap_or_default();
    let commands = links.commands(&control, |peers, limit_ms| FaultCommand::Drop {
        peers,
        per_mille,
        limit_ms,
    })?;
    Ok(report_json(&control.send(commands).await))
}

async fn pause(control: Arc<Control>, name: String, seconds: Option<f64>) -> RpcResult {
    let limit_ms = limit(1, seconds)?;
    command_one(&control, name, FaultCommand::Pause { limit_ms }).await
}

async fn resume(control: Arc<Control>, name: String) -> RpcResult {
    command_one(&control, name, FaultCommand::Resume).await
}

async fn kill(control: Arc<Control>, name: String) -> RpcResult {
    command_one(&control, name, FaultCommand::Kill).await
}

/// A fault in a member's RPC responses: `{status}`, `{hang: true}`, `{closeWebSockets: true}` or `{lagBlocks}`.
enum ClientFault {
    Edge(EdgeFault),
    Lag(u64),
}

impl Argument for ClientFault {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        fields
            .only(&["status", "hang", "closeWebSockets", "lagBlocks"])
            .map_err(|problem| format!("{problem}. For faults of some calls, use chaos_create"))?;
        if let Some(blocks) = fields.get(&["lagBlocks"])? {
            return Ok(Self::Lag(blocks));
        }
        let fault = if let Some(status) = fields.get::<u64>(&["status"])? {
            let status = u16::try_from(status)
                .ok()
                .filter(|status| (400..600).contains(status))
                .ok_or_else(|| FaultError::Status(status).to_string())?;
            EdgeFault::Status(status)
        } else if fields.raw(&["hang"]) == Some("true") {
            EdgeFault::Hang
        } else if fields.raw(&["closeWebSockets"]) == Some("true") {
            EdgeFault::CloseWebSockets
        } else {
            return Err(
                "one of {status: 429}, {hang: true}, {closeWebSockets: true} and {lagBlocks: 3} is expected"
                    .to_owned(),
            );
        };
        Ok(Self::Edge(fault))
    }
}

async fn rpc_fault(
    control: Arc<Control>,
    name: String,
    fault: ClientFault,
    seconds: Option<f64>,
) -> RpcResult {
    let limit_ms = limit(2, seconds)?;
    let command = match fault {
        ClientFault::Edge(fault) => FaultCommand::Edge { fault, limit_ms },
        ClientFault::Lag(blocks) => FaultCommand::Lag { blocks, limit_ms },
    };
    command_one(&control, name, command).await
}

/// Lists the faults of all reachable members: `[{node, fault, …, millisecondsLeft}]`.
async fn list(control: Arc<Control>) -> RpcResult {
    let report = command_all(&control, &FaultCommand::List).await;
    Ok(Json::build(|out| {
        List::write(out, |list| {
            for (node, commands) in &report.active {
                for command in commands {
                    Object::write(list.next(), |o| {
                        o.text("node", node);
                        if let Some(limit_ms) = fault_fields(o, &control, command) {
                            o.number("millisecondsLeft", limit_ms);
                        }
                    });
                }
            }
        });
    }))
}

/// Writes this node's faults without their durations, or `null` if faults are not allowed.
pub(super) fn own(o: &mut Object<'_>, name: &str, control: Option<&Control>) {
    let Some(control) = control else {
        return o.null(name);
    };
    o.list(name, |list| {
        for command in &control.own() {
            Object::write(list.next(), |o| {
                fault_fields(o, control, command);
            });
        }
    });
}

/// Writes a fault and returns its duration.
fn fault_fields(o: &mut Object<'_>, control: &Control, command: &FaultCommand) -> Option<u64> {
    let peers_to = |o: &mut Object<'_>, peers: &[MemberId]| {
        o.list("peers", |list| {
            for peer in peers {
                write_text(list.next(), &control.name(*peer));
            }
        });
    };
    let limit_ms = match command {
        FaultCommand::Cut { peers, limit_ms } => {
            o.text("fault", "partition");
            peers_to(o, peers);
            limit_ms
        }
        FaultCommand::Delay {
            peers,
            delay_ms,
            jitter_ms,
            limit_ms,
        } => {
            o.text("fault", "delay");
            peers_to(o, peers);
            o.number("milliseconds", *delay_ms);
            o.number("jitter", *jitter_ms);
            limit_ms
        }
        FaultCommand::Drop {
            peers,
            per_mille,
            limit_ms,
        } => {
            o.text("fault", "drop");
            peers_to(o, peers);
            o.number("perMille", u64::from(*per_mille));
            limit_ms
        }
        FaultCommand::Pause { limit_ms } => {
            o.text("fault", "pause");
            limit_ms
        }
        FaultCommand::Edge { fault, limit_ms } => {
            match fault {
                EdgeFault::Status(status) => {
                    o.text("fault", "status");
                    o.number("status", u64::from(*status));
                }
                EdgeFault::Hang => o.text("fault", "hang"),
                EdgeFault::CloseWebSockets => o.text("fault", "closeWebSockets"),
            }
            limit_ms
        }
        FaultCommand::Lag { blocks, limit_ms } => {
            o.text("fault", "lag");
            o.number("lagBlocks", *blocks);
            limit_ms
        }
        FaultCommand::Resume | FaultCommand::Kill | FaultCommand::Heal | FaultCommand::List => {
            return None;
        }
    };
    Some(*limit_ms)
}
