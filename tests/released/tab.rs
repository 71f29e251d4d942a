// The public paths and shapes of `praline_tab` at 04101697. Written by generate.py.

const _: () = { use praline_tab::{flush, relay_closed, relay_message, relay_opened, request, run, start}; };
const _: () = { use praline_tab::simulation::{simulate, simulate_fault, simulate_until}; };
