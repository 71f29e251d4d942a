//! `praline::fuzzing::TARGETS`, facts_file.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| praline::fuzzing::run("facts_file", data));
