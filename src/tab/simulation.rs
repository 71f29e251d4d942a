//! The simulator in a browser: a whole cluster in virtual time, without relay, files or clock.
//!
//! It has a worker of its own, `src/tab/web/simulation-worker.js`.

use serde::Deserialize;
use serde_json::{Value, json};
use simulator::{ManualFault, Report, Settings, Simulation};
use std::{cell::RefCell, time::Duration};
use wasm_bindgen::prelude::*;

thread_local! {
    static SIMULATION: RefCell<Option<Simulation>> = const { RefCell::new(None) };
}

/// The settings of a run, from the page's address. The names are those of the program's flags.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Address {
    seed: u64,
    steps: u64,
    conditions: String,
    orders: String,
}

impl Address {
    fn settings(&self) -> Result<Settings, String> {
        let orders = self.orders.split(',').filter(|it| !it.is_empty());
        Ok(Settings {
            conditions: self.conditions.parse()?,
            orders: orders.map(str::parse).collect::<Result<_, _>>()?,
            keep_trace: true,
            ..Settings::new(self.seed, self.steps)
        })
    }
}

fn problem(sentence: impl AsRef<str>) -> JsError {
    JsError::new(sentence.as_ref())
}

/// Begins a run, in place of the one before. `address`: JSON.
#[wasm_bindgen(js_name = simulate)]
pub fn simulate(address: &str) -> Result<(), JsError> {
    let address: Address =
        serde_json::from_str(address).map_err(|error| problem(error.to_string()))?;
    let settings = address.settings().map_err(problem)?;
    SIMULATION.with_borrow_mut(|simulation| {
        // There can be one at a time.
        drop(simulation.take());
        *simulation = Some(Simulation::new(&settings));
    });
    Ok(())
}

/// Continues until the cluster has run for so many milliseconds, and describes it as JSON: with a `report` at the end
/// of the run.
#[wasm_bindgen(js_name = simulateUntil)]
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

/// Injects a fault now. `fault`: as in the address, without the time: `kill:2`.
#[wasm_bindgen(js_name = simulateFault)]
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
