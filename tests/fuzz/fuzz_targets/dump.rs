//! `praline::fuzzing::TARGETS`, dump.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| praline::fuzzing::run("dump", data));
