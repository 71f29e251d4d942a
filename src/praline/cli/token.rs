//! `praline token`: creates, lists, revokes and resumes the tokens of a running cluster.

use super::{
    CliError,
    client::{RequestError, call},
    flags::TokenAction,
    start,
};
use crate::telemetry::Printer;
use serde::Deserialize;
use serde_json::json;

#[derive(Deserialize)]
struct Created {
    token: String,
}

#[derive(Deserialize)]
struct Listed {
    name: String,
    role: String,
    only: Option<Vec<String>>,
    #[serde(default)]
    suspended: bool,
}

pub(super) fn run(action: &TokenAction, printer: &Printer) -> Result<(), CliError> {
    start::block_on(ask(action, printer))
}

async fn ask(action: &TokenAction, printer: &Printer) -> Result<(), RequestError> {
    match action {
        TokenAction::Create {
            name,
            role,
            only,
            node,
        } => {
            let params = json!([{"name": name, "role": role, "only": only}]);
            let Created { token } = call(&node.url, "cluster_createToken", params).await?;
            // The token is the whole output, so that a script can capture it.
            printer.text(token.clone());
            printer.json(&json!({"name": name, "role": role, "token": token}));
        }
        TokenAction::List { node } => {
            let tokens: Vec<Listed> = call(&node.url, "cluster_tokens", json!([])).await?;
            let width = tokens
                .iter()
                .map(|token| token.name.len())
                .max()
                .unwrap_or(0);
            for token in tokens {
                let Listed {
                    name,
                    role,
                    only,
                    suspended,
                } = token;
                let (mut text, mut json) = (
                    format!("{name:width$}  {role}"),
                    json!({"name": name, "role": role}),
                );
                if let Some(only) = only {
                    text.extend(["  only ", &only.join(",")]);
                    json["only"] = only.into();
                }
                if suspended {
                    text.push_str("  suspended");
                    json["suspended"] = true.into();
                }
                printer.text(text);
                printer.json(&json);
            }
        }
        TokenAction::Revoke { name, node } => {
            call::<bool>(&node.url, "cluster_revokeToken", json!([name])).await?;
            printer.text(format!("Revoked the token `{name}`"));
            printer.json(&json!({"name": name, "revoked": true}));
        }
        TokenAction::Resume { names, node } => {
            for name in names {
                call::<bool>(&node.url, "cluster_resumeToken", json!([name])).await?;
                printer.text(format!("Resumed the token `{name}`"));
                printer.json(&json!({"name": name, "resumed": true}));
            }
        }
    }
    Ok(())
}
