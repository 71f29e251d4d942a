//! The simulator as a WebAssembly module of its own, which only the simulation page loads.
//!
//! The simulator has its own copy of openraft's generic code, and that would slow down every tab's first load. This
//! program does not use the library, because it would then export and contain the whole node.

pub mod simulation;

use wasm_bindgen::prelude::*;

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(js_namespace = pralineHost)]
    fn print(level: u8, text: &str);
}

/// Exports [`simulation::simulate`].
#[wasm_bindgen]
pub fn simulate(address: &str) -> Result<(), JsError> {
    simulation::simulate(address)
}

/// Exports [`simulation::simulate_until`].
#[wasm_bindgen(js_name = simulateUntil)]
pub fn simulate_until(ms: f64) -> String {
    simulation::simulate_until(ms)
}

/// Exports [`simulation::simulate_fault`].
#[wasm_bindgen(js_name = simulateFault)]
pub fn simulate_fault(fault: &str) -> Result<(), JsError> {
    simulation::simulate_fault(fault)
}

fn main() {
    // A panic aborts the worker, so print its message first.
    std::panic::set_hook(Box::new(|panic| print(1, &panic.to_string())));
}
