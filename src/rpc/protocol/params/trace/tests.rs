#![allow(clippy::unwrap_used)]

use super::*;
use crate::testing::input;

#[test]
fn durations_have_the_format_of_go() {
    let milliseconds = |text| parse_go_duration(text).map(|duration| duration.as_millis());
    for (text, wanted) in [
        ("5s", 5_000),
        ("1m30s", 90_000),
        ("300ms", 300),
        ("1.5h", 5_400_000),
        ("1h2m3.5s", 3_723_500),
        ("+2s", 2_000),
        ("0", 0),
        ("1500us", 1),
    ] {
        assert_eq!(milliseconds(text), Some(wanted), "{text}");
    }
    for text in ["", "5", "s", "-1s", "1d", "1..5s", "1e400h"] {
        assert_eq!(milliseconds(text), None, "{text}");
    }
}

#[test]
fn null_options_are_no_options() {
    let config = TraceConfig::read(input(
        r#"{"tracer": null, "timeout": null, "tracerConfig": null, "enableMemory": null, "limit": null}"#,
    ));
    let config = config.unwrap();
    assert_eq!(config.tracer, TraceConfig::default().tracer);
    assert_eq!(config.timeout, None);
    let named =
        TraceConfig::read(input(r#"{"tracer": "callTracer", "tracerConfig": null}"#)).unwrap();
    assert_eq!(
        named.tracer,
        TracerOptions::Call(CallTracerOptions::default())
    );
}

#[test]
fn an_unknown_tracer_name_is_a_script() {
    let script = TraceConfig::read(input(
        r#"{"tracer": "{result: 1}", "tracerConfig": {"a": 1}}"#,
    ));
    assert_eq!(
        script.unwrap().tracer,
        TracerOptions::JavaScript {
            code: "{result: 1}".to_owned(),
            config: serde_json::json!({"a": 1}),
        }
    );
}

#[test]
fn bad_options_are_named() {
    for (json, problem) in [
        ("5", "a number where an object is expected"),
        (
            r#"{"enableMemory": 1}"#,
            "enableMemory: a number where true or false is expected",
        ),
        (
            r#"{"tracer": "callTracer", "tracerConfig": 5}"#,
            "tracerConfig: a number where an object is expected",
        ),
        (
            r#"{"tracer": "callTracer", "tracerConfig": {"withLog": "yes"}}"#,
            "withLog: a string where true or false is expected",
        ),
    ] {
        assert_eq!(
            TraceConfig::read(input(json)).unwrap_err(),
            problem,
            "{json}"
        );
    }
    let nested = r#"{"muxTracer": "#.repeat(65);
    let deep = format!(
        r#"{{"tracer": "muxTracer", "tracerConfig": {nested}{{}}{}}}"#,
        "}".repeat(65)
    );
    assert_eq!(
        TraceConfig::read(input(&deep)).unwrap_err(),
        "too many tracers: 65, and the limit is 64 (`server.tracers_max`)"
    );
    assert_eq!(
        TraceKinds::read(input(r#"["all"]"#)).unwrap_err(),
        r#""all" is not a kind of trace; choose from "trace", "vmTrace", "stateDiff""#
    );
}

/// Nested lists take several hundred times their text.
#[test]
fn options_that_would_take_much_memory_are_refused() {
    let nested = format!("{}{}", "[".repeat(100), "]".repeat(100));
    for (count, is_refused) in [(10, false), (100, true)] {
        let lists = vec![nested.as_str(); count].join(",");
        let config = format!(r#"{{"tracer": "{{result: 1}}", "tracerConfig": [{lists}]}}"#);
        let refusal = TraceConfig::read(input(&config)).err();
        assert_eq!(refusal.is_some(), is_refused, "{count}: {refusal:?}");
    }
}
