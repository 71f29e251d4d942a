//! Finds what the modules of a crate import from its root, for the tests of layers.
#![allow(clippy::unwrap_used, clippy::missing_panics_doc)]

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Returns each name of the crate's root that a module uses outside its tests, with the file that uses it. `module` is
/// a file or a directory beside the root.
pub fn imports(module: &Path) -> Vec<(PathBuf, String)> {
    imports_at(module, 1)
}

fn imports_at(path: &Path, depth: usize) -> Vec<(PathBuf, String)> {
    let stem = path.file_stem().unwrap();
    if stem == "tests" || stem == "testing" {
        return Vec::new();
    }
    if path.is_dir() {
        let entries = fs::read_dir(path).unwrap();
        return entries
            .flat_map(|entry| imports_at(&entry.unwrap().path(), depth + 1))
            .collect();
    }
    let source = fs::read_to_string(path).unwrap();
    let names = root_names(&source, depth - usize::from(stem == "mod"));
    names
        .into_iter()
        .map(|name| (path.to_owned(), name))
        .collect()
}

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
pub fn root_names(source: &str, depth: usize) -> Vec<String> {
    let product = source.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let code: String = product
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
        // This is in a module inside the file.
        .filter(|line| !line.starts_with("    use super::"))
        .collect();
    let code = code.replace(&"super::".repeat(depth), "crate::");
    let paths = code.split("crate::").skip(1);
    paths.flat_map(first_segments).map(str::to_owned).collect()
}
