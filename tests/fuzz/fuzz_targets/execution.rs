//! `praline::fuzzing::TARGETS`, execution.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| praline::fuzzing::run("execution", data));
