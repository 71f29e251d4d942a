//! `praline::fuzzing::TARGETS`, artifact.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| praline::fuzzing::run("artifact", data));
