//! Imports the functions that the worker's JavaScript provides: clock, timer, files, the relay's socket, and the page.
//!
//! `src/tab/web/worker.js` implements them as the global object `pralineHost`.

use wasm_bindgen::prelude::*;

#[wasm_bindgen]
extern "C" {
    /// Returns the monotonic time since the worker's start, in milliseconds.
    #[wasm_bindgen(js_namespace = pralineHost)]
    pub(crate) fn now() -> f64;
    /// Returns the Unix time in milliseconds.
    #[wasm_bindgen(js_namespace = pralineHost)]
    pub(crate) fn today() -> f64;
    /// Schedules a call of [`run`](crate::run) for the next round of the event loop.
    #[wasm_bindgen(js_namespace = pralineHost)]
    pub(crate) fn schedule();
    /// Schedules a call of [`run`](crate::run) after `after_ms`, replacing an earlier timer.
    #[wasm_bindgen(js_namespace = pralineHost)]
    pub(crate) fn wake(after_ms: f64);
    /// Sends a message to the relay.
    #[wasm_bindgen(js_namespace = pralineHost)]
    pub(crate) fn relay(message: &[u8]);
    /// Sends the response to a request to the page; `text` is empty if there is none.
    #[wasm_bindgen(js_namespace = pralineHost, js_name = answer)]
    pub(crate) fn respond(id: u32, text: &[u8]);
    /// Sends an event to the page: `started`, `failed`, `registered`, `refused`, `killed` or `notification`.
    #[wasm_bindgen(js_namespace = pralineHost)]
    pub(crate) fn event(name: &str, text: &str);
    /// Prints a line of the log. The level is 1 (error) to 5 (trace).
    #[wasm_bindgen(js_namespace = pralineHost)]
    pub(crate) fn print(level: u8, text: &str);

    /// Returns the number of files in the pool.
    #[wasm_bindgen(js_namespace = pralineHost, js_name = fileCount)]
    pub(crate) fn file_count() -> u32;
    /// Returns the length of a file, in bytes.
    #[wasm_bindgen(js_namespace = pralineHost, js_name = fileLength, catch)]
    pub(crate) fn file_length(file: u32) -> Result<f64, JsValue>;
    /// Reads bytes, and returns how many were read.
    #[wasm_bindgen(js_namespace = pralineHost, js_name = fileRead, catch)]
    pub(crate) fn file_read(file: u32, bytes: &mut [u8], at: f64) -> Result<u32, JsValue>;
    /// Writes bytes, and returns how many were written.
    #[wasm_bindgen(js_namespace = pralineHost, js_name = fileWrite, catch)]
    pub(crate) fn file_write(file: u32, bytes: &[u8], at: f64) -> Result<u32, JsValue>;
    /// Sets the length of a file.
    #[wasm_bindgen(js_namespace = pralineHost, js_name = fileResize, catch)]
    pub(crate) fn file_resize(file: u32, length: f64) -> Result<(), JsValue>;
    /// Blocks until the written bytes are durable.
    #[wasm_bindgen(js_namespace = pralineHost, js_name = fileFlush, catch)]
    pub(crate) fn file_flush(file: u32) -> Result<(), JsValue>;
}
