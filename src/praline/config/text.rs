//! Decodes text files as editors and shells save them. Notepad may begin a file with a byte order mark, and `>` of
//! Windows PowerShell writes UTF-16.

use std::{
    fs,
    io::{self, Read},
    path::Path,
};

/// Reads a file in UTF-8 or UTF-16.
pub(crate) fn read(path: &Path) -> io::Result<String> {
    decode(&fs::read(path)?)
}

/// Reads at most `bytes_max` bytes of UTF-8 or UTF-16.
pub(crate) fn read_from(source: impl Read, bytes_max: u64) -> io::Result<String> {
    let mut bytes = Vec::new();
    source.take(bytes_max).read_to_end(&mut bytes)?;
    decode(&bytes)
}

/// Decodes UTF-8, or the encoding that a byte order mark names.
pub(crate) fn decode(bytes: &[u8]) -> io::Result<String> {
    let (text, _, has_errors) = encoding_rs::UTF_8.decode(bytes);
    // UTF-16 without a mark is valid UTF-8, but no text has zero bytes.
    if has_errors || text.contains('\0') {
        let problem =
            "the file is neither UTF-8 nor UTF-16 with a byte order mark; save it as UTF-8";
        return Err(io::Error::new(io::ErrorKind::InvalidData, problem));
    }
    Ok(text.into_owned())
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
