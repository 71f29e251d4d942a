//! Reads the path of a directory from a config in JavaScript, without running that config.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Returns the directory that a config gives to `key`.
pub(super) fn named_dir(config: &Path, key: &str) -> Option<PathBuf> {
    let path = named_path(&String::from_utf8_lossy(&fs::read(config).ok()?), key)?;
    Some(config.parent()?.join(path).components().collect())
}

/// Understands strings, `__dirname`, `path.join`, `path.resolve`, and constants that hold those.
pub(super) fn named_path(source: &str, key: &str) -> Option<PathBuf> {
    let tokens = tokens(source);
    let value_of = |name: &str, sign: &str| {
        let is_named = |pair: &[&str]| pair[0].trim_matches(QUOTES) == name && pair[1] == sign;
        Some(&tokens[tokens.windows(2).position(is_named)? + 2..])
    };
    let value = value_of(key, ":").or_else(|| value_of(key, "="))?;
    path_of(value).or_else(|| match value {
        [constant, "," | "}", ..] => path_of(value_of(constant, "=")?),
        _ => None,
    })
}

fn path_of(expression: &[&str]) -> Option<PathBuf> {
    let (mut path, mut depth, mut is_relative) = (None::<PathBuf>, 0, false);
    for token in expression {
        match *token {
            "," | "}" | ";" | "const" | "module" if depth == 0 => break,
            "(" => depth += 1,
            ")" => depth -= 1,
            "__dirname" | "cwd" => is_relative = true,
            "path" | "process" | "join" | "resolve" | "." | "," | "+" => {}
            _ if token.starts_with(QUOTES) => {
                let part = token.trim_matches(QUOTES).replace("${__dirname}", ".");
                if part.contains("${") {
                    return None;
                }
                let start = usize::from(is_relative && part.starts_with('/'));
                path.get_or_insert_default().push(&part[start..]);
                is_relative = true;
            }
            _ => return None,
        }
    }
    path
}

const QUOTES: [char; 3] = ['"', '\'', '`'];

/// Splits JavaScript into strings, words and signs, and drops its comments.
fn tokens(source: &str) -> Vec<&str> {
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let (mut tokens, mut rest) = (Vec::new(), source.trim_start());
    while let Some(first) = rest.chars().next() {
        let length = if rest.starts_with("//") {
            rest.find('\n')
        } else if rest.starts_with("/*") {
            rest.find("*/").map(|end| end + 2)
        } else if QUOTES.contains(&first) {
            rest[1..].find(first).map(|end| end + 2)
        } else if is_word(first) {
            rest.find(|letter| !is_word(letter))
        } else {
            Some(first.len_utf8())
        };
        let (token, after) = rest.split_at(length.unwrap_or(rest.len()));
        if first != '/' {
            tokens.push(token);
        }
        rest = after.trim_start();
    }
    tokens
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_read_only_if_the_config_spells_it_out() {
        for (source, path) in [
            (
                "{ url: 'http://a', out: './src/abis/', b: 'c' }",
                Some("./src/abis"),
            ),
            (
                "{ // out: 'old',\n /* out: 'older' */ \"out\": `${__dirname}/a` }",
                Some("./a"),
            ),
            (
                "{ out: path.join(__dirname, '/client', \"src\"), }",
                Some("client/src"),
            ),
            (
                "const dir = __dirname + '/../web'; x = { out: dir }",
                Some("../web"),
            ),
            ("{ out: '/srv/abis' }", Some("/srv/abis")),
            ("{ out: process.env.OUT || 'a' }", None),
            ("{ out: `build/${network}` }", None),
            ("{ my_out: 'a' }", None),
        ] {
            assert_eq!(
                named_path(source, "out"),
                path.map(PathBuf::from),
                "{source}"
            );
        }
    }
}
