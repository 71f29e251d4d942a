//! Decodes text files as editors and shells save them. Notepad may begin a file with a byte order mark, and `>` of
//! Windows PowerShell writes UTF-16.

use std::{
    fs,
    io::{self, Read},
    path::Path,
};

/// Reads a file in UTF-8 or UTF-16.
pub(crate) fn read(path: &Path) -> io::Result<String> {
    decode(fs::read(path)?)
}

/// Reads at most `bytes_max` bytes of UTF-8 or UTF-16.
pub(crate) fn read_from(source: impl Read, bytes_max: u64) -> io::Result<String> {
    let mut bytes = Vec::new();
    source.take(bytes_max).read_to_end(&mut bytes)?;
    decode(bytes)
}

/// Decodes UTF-8 or UTF-16, and drops a byte order mark. Without one, UTF-16 is detected by the zero byte of the first
/// character, which is ASCII in JSON and TOML.
pub(crate) fn decode(bytes: Vec<u8>) -> io::Result<String> {
    let utf16 = |unit: fn([u8; 2]) -> u16| {
        let (pairs, rest) = bytes.as_chunks();
        let text =
            char::decode_utf16(pairs.iter().copied().map(unit)).collect::<Result<String, _>>();
        text.ok().filter(|_| rest.is_empty())
    };
    let text = match bytes[..] {
        [0xff, 0xfe, ..] | [1..=255, 0, ..] => utf16(u16::from_le_bytes),
        [0xfe, 0xff, ..] | [0, 1..=255, ..] => utf16(u16::from_be_bytes),
        _ => String::from_utf8(bytes).ok(),
    };
    let problem = "the file is not text in UTF-8 or UTF-16; save it as UTF-8";
    let mut text = text.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, problem))?;
    if text.starts_with('\u{feff}') {
        text.remove(0);
    }
    Ok(text)
}

/// Returns the likely cause of a syntax error in a line of TOML, if it is one that people cannot see.
pub(super) fn hint(line: &str, message: &str) -> Option<&'static str> {
    if line.contains(['“', '”', '„', '‘', '’']) {
        Some("the line has curly quotes; write straight ones")
    } else if line.contains(|c: char| c == '\u{200b}' || (c.is_whitespace() && !c.is_ascii())) {
        Some("the line has a no-break space or another invisible character; write a plain space")
    } else if line.contains('\\') && (message.contains("escape") || message.contains("unicode")) {
        Some(
            r"`\` begins an escape between double quotes; write a path between single ones: 'C:\Users'",
        )
    } else {
        None
    }
}
