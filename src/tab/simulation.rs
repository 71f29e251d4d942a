//! Runs the simulator in a browser: a whole cluster in virtual time, without relay, files or clock.
//!
//! It has its own worker, `src/tab/web/simulation-worker.js`, and its own module, `simulation_module.rs`.

use serde::Deserialize;
use serde_json::{Value, json};
use simulator::{ManualFault, Report, Settings, Simulation};
use std::{cell::RefCell, time::Duration};
use wasm_bindgen::JsError;

thread_local! {
    static SIMULATION: RefCell<Option<Simulation>> = const { RefCell::new(None) };
}

/// The settings of a run, from the page's URL. The field names are those of the simulator's flags.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct UrlParams {
    seed: u64,
    steps: u64,
    conditions: String,
    orders: String,
}

impl UrlParams {
    fn settings(&self) -> Result<Settings, String> {
        let orders = self.orders.split(',').filter(|order| !order.is_empty());
        Ok(Settings {
            conditions: self.conditions.parse()?,
            orders: orders.map(str::parse).collect::<Result<_, _>>()?,
            keep_trace: true,
            ..Settings::new(self.seed, self.steps)
        })
    }
}

fn problem(message: impl AsRef<str>) -> JsError {
    JsError::new(message.as_ref())
}

/// Starts a run, replacing the previous one. `address` has the settings from the page's URL, as JSON.
pub fn simulate(address: &str) -> Result<(), JsError> {
    let address: UrlParams =
        serde_json::from_str(address).map_err(|error| problem(error.to_string()))?;
    let settings = address.settings().map_err(problem)?;
    SIMULATION.with_borrow_mut(|simulation| {
        // Drop the previous run first: a thread can have only one.
        drop(simulation.take());
        *simulation = Some(Simulation::new(&settings));
    });
    Ok(())
}

/// Advances the run to `ms` milliseconds of virtual time, and returns its state as JSON. `report` is set once the run
/// has ended.
pub fn simulate_until(ms: f64) -> String {
    let limit = Duration::try_from_secs_f64(ms / 1000.0).unwrap_or_default();
    SIMULATION.with_borrow_mut(|simulation| {
        let Some(simulation) = simulation else {
            return Value::Null.to_string();
        };
        let report = simulation.advance(limit).map(report_json);
        let mut seen = simulation.view().unwrap_or_else(|| json!({}));
        let settings = simulation.settings();
        let orders: Vec<String> = settings.orders.iter().map(ManualFault::to_string).collect();
        seen["report"] = json!(report);
        seen["orders"] = json!(orders.join(","));
        seen["command"] = json!(settings.command());
        seen.to_string()
    })
}

/// Injects a fault at the current time. `fault` has the syntax of the URL without the time, such as `kill:2`.
pub fn simulate_fault(fault: &str) -> Result<(), JsError> {
    SIMULATION.with_borrow_mut(|simulation| match simulation {
        Some(simulation) => simulation.add_fault(fault).map_err(problem),
        None => Ok(()),
    })
}

fn report_json(report: &Report) -> Value {
    json!({
        "violation": report.violation,
        "nodes": report.nodes,
        "operations": [report.operations.0, report.operations.1],
        "entries": report.entries,
        "faults": report.faults.values().sum::<u64>(),
        "seconds": report.simulated.as_secs_f64(),
        "digest": format!("{:016x}", report.digest),
    })
}
