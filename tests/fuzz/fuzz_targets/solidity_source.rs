//! `praline::fuzzing::TARGETS`, solidity_source.
#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| praline::fuzzing::run("solidity_source", data));
