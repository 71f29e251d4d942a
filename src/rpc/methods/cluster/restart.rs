//! `cluster_restart`: restarts a member after `cluster_kill`, if one process runs all members.

use super::faults::report_json;
use crate::{
    context::call::{Call, RpcResult},
    methods::table::{FromCall as _, Method, methods},
    protocol::error::RpcError,
};
use praline_replica::faults::{Control, Report};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    admin unreplicated "cluster_restart" => restart;
];

/// Restarts a member with its data, and returns when it accepts requests.
async fn restart(call: Call, name: String) -> RpcResult {
    let control = Arc::<Control>::from_call(call.clone()).await?;
    let known = control.member(&name);
    known.map_err(|error| RpcError::invalid_argument(0, error.to_string()))?;
    let Some(restart) = &call.node.restart else {
        return Err(RpcError::server(format!(
            "{name} is a process of its own; start it again as it was started"
        )));
    };
    (restart.0)(name.clone()).await.map_err(RpcError::server)?;
    Ok(report_json(&Report {
        applied: vec![name],
        ..Report::default()
    }))
}
