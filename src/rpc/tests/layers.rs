//! Tests that each layer of the crate imports only from the layers below it.

use std::{fs, path::Path};

/// From the lowest to the highest.
const LAYERS: [&str; 5] = ["protocol", "context", "methods", "endpoint", "server"];

/// Returns the first segment of each path that begins with `text`: one, or several in braces.
fn first_segments(text: &str) -> Vec<&str> {
    fn word(text: &str) -> &str {
        let is_end = |character: char| !character.is_alphanumeric() && character != '_';
        text.trim_start().split(is_end).next().unwrap()
    }
    if !text.starts_with('{') {
        return vec![word(text)];
    }
    let (mut segments, mut depth) = (Vec::new(), 0);
    for (index, character) in text.char_indices() {
        depth += i32::from(character == '{') - i32::from(character == '}');
        if depth == 0 {
            break;
        }
        let rest = text[index + 1..].trim_start();
        if depth == 1 && matches!(character, '{' | ',') && !rest.starts_with('}') {
            segments.push(word(rest));
        }
    }
    segments
}

/// Returns the names in the crate's root that a module at this depth uses outside its comments and tests.
fn root_names(source: &str, depth: usize) -> Vec<String> {
    let product = source.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let code: String = product
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect();
    let code = code.replace(&"super::".repeat(depth), "crate::");
    let paths = code.split("crate::").skip(1);
    paths.flat_map(first_segments).map(str::to_owned).collect()
}

/// Lists the imports below `dir` that name no layer in `allowed`, and returns the number of files.
fn check(dir: &Path, depth: usize, allowed: &[&str], wrong: &mut Vec<String>) -> usize {
    let mut files = 0;
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        let stem = path.file_stem().unwrap();
        if stem == "tests" {
            continue;
        }
        if path.is_dir() {
            files += check(&path, depth + 1, allowed, wrong);
            continue;
        }
        let names = root_names(
            &fs::read_to_string(&path).unwrap(),
            depth + usize::from(stem != "mod"),
        );
        let upward = names
            .iter()
            .filter(|name| !allowed.contains(&name.as_str()));
        wrong.extend(upward.map(|name| format!("{}: crate::{name}", path.display())));
        files += 1;
    }
    files
}

/// The root's re-exports are refused too, because they could hide a higher layer.
#[test]
fn each_layer_imports_only_itself_and_those_below() {
    let mut wrong = Vec::new();
    for (index, layer) in LAYERS.iter().enumerate() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join(layer);
        assert!(
            check(&dir, 1, &LAYERS[..=index], &mut wrong) > 10,
            "{layer}"
        );
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_form_of_an_import_is_found() {
    let source = "use crate::{\n    a::{b, c},\n    d,\n};\nuse super::{e};\n// crate::f\nfn g() { super::super::h::i() }";
    assert_eq!(root_names(source, 2), ["a", "d", "h"]);
}
