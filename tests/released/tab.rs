// The public paths and shapes of `praline_tab` at d78b8b50. Written by generate.py.

const _: () = { use praline_tab::{flush, relay_closed, relay_message, relay_opened, request, run, start}; };
const _: () = { use praline_tab::simulation::{simulate, simulate_fault, simulate_until}; };
