//! `praline publish`: lets a running cluster remember the contracts of a project.

use super::{
    CliError,
    client::{CallError, LONG, Node},
    flags::PublishFlags,
    start,
};
use crate::telemetry::Printer;
use praline_solidity::{DEFAULT_LIMIT, Directories, Publication, project_around};
use serde_json::json;
use std::{
    collections::HashSet,
    env, mem,
    path::{Path, PathBuf},
};

/// The size at which a request is full, bytes. It stays below the usual limit of a reverse proxy, one megabyte.
const REQUEST_BYTES: usize = 256 << 10;

/// Why nothing, or not all, was published.
#[derive(Debug, thiserror::Error)]
pub(super) enum PublishError {
    #[error("{url}: {source}{}", source.advice())]
    Node { url: String, source: CallError },
    #[error(
        "`{}` has no compiled contracts; compile them, and name the project or its out/, artifacts/ or build/contracts/",
        .0.display()
    )]
    Empty(PathBuf),
    #[error("artifacts that cannot be read are not published: {0}; compile again")]
    Unreadable(usize),
    #[error("contracts that exceed the limits of a cluster are not published: {}", .0.join(", "))]
    TooLarge(Vec<String>),
}

pub(super) fn run(flags: &PublishFlags, printer: &Printer) -> Result<(), CliError> {
    start::block_on(publish(flags, printer))
}

/// Returns the directory to read. As for a node, `.` is the project around the working directory.
fn directory(named: &Path) -> PathBuf {
    let here = env::current_dir().ok().filter(|_| named == Path::new("."));
    let project = here.as_deref().and_then(project_around);
    project.unwrap_or(named).to_owned()
}

async fn publish(flags: &PublishFlags, printer: &Printer) -> Result<(), PublishError> {
    let url = &flags.node.url;
    let failed = |source| PublishError::Node {
        url: url.clone(),
        source,
    };
    let node = Node::new(url, LONG).map_err(failed)?;
    let index = Directories::new(directory(&flags.dir), DEFAULT_LIMIT).index();
    let bundles = index.shareable().filter_map(|contract| contract.bundle());
    let mut too_large = Vec::new();
    let bundles = bundles.filter(|bundle| {
        let fits = !bundle.is_too_large();
        too_large.extend((!fits).then(|| format!("{:?}", bundle.record.name)));
        fits && bundle.record.fault().is_none()
    });
    let mut bundles = bundles.peekable();
    let (mut request, mut bytes, mut sent) = (Publication::default(), 0, HashSet::new());
    let (mut contracts, mut added, mut incomplete) = (0, 0, Vec::new());
    while let Some(bundle) = bundles.next() {
        contracts += 1;
        if !bundle.is_complete {
            incomplete.push(bundle.record.name.clone());
        }
        bytes += request.add(bundle, &mut sent);
        if bytes >= REQUEST_BYTES || bundles.peek().is_none() {
            let params = json!([mem::take(&mut request)]);
            let result = node.work("cluster_publish", &params).await;
            added += result.map_err(failed)?["added"].as_u64().unwrap_or(0);
            bytes = 0;
        }
    }
    drop(bundles);
    for artifact in index.unreadable() {
        printer.warning(&format!(
            "{:?} cannot be read: {}",
            artifact.path, artifact.reason
        ));
    }
    if contracts == 0 && too_large.is_empty() {
        return Err(PublishError::Empty(flags.dir.clone()));
    }
    if let Some(first) = incomplete.first() {
        printer.warning(&format!(
            "sources or source maps are missing for {} of the contracts, such as `{first}`; compile again, and publish \
             from within the project",
            incomplete.len()
        ));
    }
    let noun = if contracts == 1 {
        "contract"
    } else {
        "contracts"
    };
    printer.text(format!("Published {contracts} {noun}, {added} new"));
    printer.json(&json!({"contracts": contracts, "added": added}));
    match index.unreadable().len() {
        0 if too_large.is_empty() => Ok(()),
        0 => Err(PublishError::TooLarge(too_large)),
        count => Err(PublishError::Unreadable(count)),
    }
}
