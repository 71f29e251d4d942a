#![allow(clippy::unwrap_used)]

use super::*;
use serde_json::{Map, Value, json};

/// Reads an object of lists.
fn read(text: &str) -> Result<Value, DumpError> {
    let mut input = text.as_bytes();
    let mut json = JsonStream::new(&mut input);
    let mut object = Map::new();
    json.each_member(|json, key| {
        let mut list: Vec<Value> = Vec::new();
        json.each_element(|json| json.value().map(|value| list.push(value)))?;
        object.insert(key, list.into());
        Ok(())
    })?;
    json.end()?;
    Ok(object.into())
}

#[test]
fn no_value_is_cut_where_a_buffer_ends() {
    let small = json!([123_456, "ä\"", true, null, {"a": [-1.5e3]}]);
    let longest = [SMALL_BYTES, READ_BYTES, 2 * READ_BYTES];
    for length in longest.into_iter().flat_map(|end| end - 60..end + 4) {
        let value = json!({"a": ["x".repeat(length), 123_456], "b": small, "c": []});
        assert_eq!(read(&value.to_string()).unwrap(), value, "{length}");
    }
    let many = json!({"numbers": (0..200_000).collect::<Vec<_>>()});
    assert_eq!(read(&format!("{many:#}\n")).unwrap(), many);
}

#[test]
fn an_error_has_its_position_in_the_whole_text() {
    let numbers = "12345678,".repeat(100_000);
    for separator in ["", "\r\n "] {
        let start = format!(
            r#"{{"a": [{}"#,
            numbers.replace(',', &format!(",{separator}"))
        );
        for end in ["1 2]}", "{\n\"b\": tru}]}", "1]} x", "1], 5: []}", "\"a"] {
            let text = format!("{start}{end}");
            let wanted = serde_json::from_str::<Value>(&text).unwrap_err();
            let place = format!("at line {} column {}", wanted.line(), wanted.column());
            let message = read(&text).unwrap_err().to_string();
            assert!(message.ends_with(&place), "{message}; wanted {wanted}");
        }
    }
}

#[test]
fn every_truncated_text_is_refused() {
    let text = r#"{"a": [12, {"b": "c"}], "d": null}"#;
    assert!(read(text).is_ok());
    for end in 0..text.len() {
        assert!(read(&text[..end]).is_err(), "{}", &text[..end]);
    }
}
