//! `praline::fuzzing::TARGETS`, command_line.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| praline::fuzzing::run("command_line", data));
