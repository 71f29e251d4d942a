//! Reports of coverage and gas. They show parts of a project that may be private, so they need the rights of its
//! artifacts.

use crate::{
    context::{
        access::Access,
        call::{Call, RpcResult},
    },
    debugger::meter::{Measure, Occasion, Sum, with_gaps},
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument, Fields, Input},
    },
};
use praline_solidity::{Coverage, CoverageReport, Gap, GasRow, GasUsage, Scope, check_included};
use serde::Serialize;
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    names alone object "debug_coverage" => lcov;
    names alone object "debug_gasReport" => gas_rows;
    names alone object "cluster_coverage" => coverage;
    names alone object "cluster_gas" => gas;
];

#[derive(Debug, Default)]
struct CoverageOptions {
    reset: bool,
    /// The kinds of sources beside the project's own.
    include: Option<Vec<String>>,
    exclude: Option<Vec<String>>,
    skip_undecided: Option<bool>,
    /// The path of the only file to report, with its text.
    source: Option<String>,
}

impl Argument for CoverageOptions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        fields.only(&["reset", "include", "exclude", "skipUndecided", "source"])?;
        let include: Option<Vec<String>> = fields.get(&["include"])?;
        check_included(include.as_deref().unwrap_or_default())?;
        Ok(Self {
            reset: fields.flag("reset")?,
            include,
            exclude: fields.get(&["exclude"])?,
            skip_undecided: fields.get(&["skipUndecided"])?,
            source: fields.get(&["source"])?,
        })
    }
}

#[derive(Debug, Default)]
struct GasOptions {
    reset: bool,
    exclude: Option<Vec<String>>,
}

impl Argument for GasOptions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        fields.only(&["reset", "exclude"])?;
        Ok(Self {
            reset: fields.flag("reset")?,
            exclude: fields.get(&["exclude"])?,
        })
    }
}

#[derive(Serialize)]
struct CoverageResponse {
    #[serde(flatten)]
    report: CoverageReport,
    warnings: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
}

#[derive(Serialize)]
struct GasResponse {
    rows: Vec<GasRow>,
    gaps: Vec<Gap>,
    warnings: Vec<String>,
}

/// Returns the counts with the sources to report, if the node has such counts.
async fn sum<T: Measure>(
    call: &Call,
    reset: bool,
    [include, exclude]: [Option<Vec<String>>; 2],
) -> Result<Option<(Sum<T>, Scope)>, RpcError> {
    if reset {
        // The counts belong to all clients. They are no part of the chain, so `--no-cheats` allows this.
        call.check_access_for("`reset`", Access::Sign)?;
    }
    let Some(meter) = call.node.debugger.meter() else {
        return Ok(None);
    };
    let scope = meter.scope(include.as_deref(), exclude.as_deref());
    let scope = scope.map_err(|problem| RpcError::invalid_argument(0, problem))?;
    Ok(meter
        .sum(Occasion::Report, reset)
        .await
        .map(|sum| (sum, scope)))
}

fn not_measured<T: Measure>() -> RpcError {
    RpcError::server(format!(
        "this node does not measure that; start it with `{}`",
        T::FLAG
    ))
}

fn json(call: &Call, value: &impl Serialize) -> RpcResult {
    Json::of(value, call.node.limits().response_bytes)
}

/// Logs the warnings of a response that has no place for them.
fn log(warnings: Vec<String>, gaps: Vec<Gap>) {
    for warning in with_gaps(warnings, gaps) {
        tracing::warn!("about a report: {warning}");
    }
}

async fn coverage_of(
    call: &Call,
    options: Option<CoverageOptions>,
) -> Result<Option<CoverageResponse>, RpcError> {
    let CoverageOptions {
        reset,
        include,
        exclude,
        skip_undecided,
        source,
    } = options.unwrap_or_default();
    let Some((sum, mut scope)) = sum::<Coverage>(call, reset, [include, exclude]).await? else {
        return Ok(None);
    };
    scope.skips_undecided = skip_undecided.unwrap_or(scope.skips_undecided);
    let contracts = Arc::clone(&call.node.debugger.contracts);
    call.run(move || {
        let project = contracts.listed_project();
        let (mut report, mut text) = (sum.report(&project, &scope), None);
        if let Some(path) = source {
            report.files.retain(|file| file.path == path);
            let file = report.files.first().filter(|_| !project.is_private(&path));
            text = file.and_then(|file| CoverageReport::text_of(&project, file.hash));
        }
        Ok(Some(CoverageResponse {
            report,
            warnings: [sum.warnings, scope.warnings(&project)].concat(),
            text,
        }))
    })
    .await
}

async fn gas_of(call: &Call, options: Option<GasOptions>) -> Result<Option<GasResponse>, RpcError> {
    let GasOptions { reset, exclude } = options.unwrap_or_default();
    let sum = sum::<GasUsage>(call, reset, [None, exclude]).await?;
    let contracts = Arc::clone(&call.node.debugger.contracts);
    let respond = move |(sum, scope): (Sum<GasUsage>, Scope)| {
        let project = contracts.project();
        let (rows, gaps) = sum.rows(&project, &scope);
        GasResponse {
            rows,
            gaps,
            warnings: [sum.warnings, scope.warnings(&project)].concat(),
        }
    };
    call.run(move || Ok(sum.map(respond))).await
}

/// Returns the text of lcov's format.
async fn lcov(call: Call, options: Option<CoverageOptions>) -> RpcResult {
    let response = coverage_of(&call, options).await?;
    let response = response.ok_or_else(not_measured::<Coverage>)?;
    let text = response.report.lcov();
    log(response.warnings, response.report.gaps);
    Ok(Json::text(&text))
}

/// Returns `[{contract, source, function, calls, min, median, max}]`.
async fn gas_rows(call: Call, options: Option<GasOptions>) -> RpcResult {
    let response = gas_of(&call, options).await?;
    let response = response.ok_or_else(not_measured::<GasUsage>)?;
    log(response.warnings, response.gaps);
    json(&call, &response.rows)
}

/// Returns `{builds, files, gaps, warnings, text}`, or `null` if the node does not measure coverage.
async fn coverage(call: Call, options: Option<CoverageOptions>) -> RpcResult {
    let response = coverage_of(&call, options).await?;
    response.map_or_else(|| Ok(Json::null()), |response| json(&call, &response))
}

/// Returns `{rows, gaps, warnings}`, or `null` if the node does not measure gas.
async fn gas(call: Call, options: Option<GasOptions>) -> RpcResult {
    let response = gas_of(&call, options).await?;
    response.map_or_else(|| Ok(Json::null()), |response| json(&call, &response))
}
