//! Decides whether output is coloured.

use serde::Deserialize;
use std::{env, ffi::OsStr, fmt::Display, io::IsTerminal as _};

/// The values of `--color`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ColorChoice {
    /// On a terminal, unless `NO_COLOR` is set (<https://no-color.org>).
    #[default]
    Auto,
    /// Always.
    Always,
    /// Never.
    Never,
}

/// Whether text is coloured, and whether a program reads it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Style {
    is_colored: bool,
    reader: Reader,
    is_compact: bool,
}

/// Who reads the output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Reader {
    #[default]
    Unknown,
    /// A program, through a pipe or a file.
    Program,
    /// A person, at a terminal.
    Person,
}

/// The weight of a text.
#[derive(Clone, Copy, Debug)]
pub enum Mark {
    /// A heading.
    Strong,
    /// A detail.
    Faint,
    /// A URL or an address that the reader may copy.
    Address,
    /// A warning.
    Warning,
    /// A failure's cause.
    Failure,
}

impl Mark {
    /// Returns its parameters in ECMA-48's SGR.
    pub(super) fn code(self) -> &'static str {
        match self {
            Self::Strong => "1",
            Self::Faint => "2",
            Self::Address => "1;36",
            Self::Warning => "1;33",
            Self::Failure => "1;31",
        }
    }
}

impl Style {
    /// Decides for the current stdout.
    pub fn for_stdout(choice: ColorChoice) -> Self {
        let no_color = env::var_os("NO_COLOR");
        let is_terminal = std::io::stdout().is_terminal();
        // An old console of Windows shows the codes, unless it is told to read them.
        let is_unable = is_terminal && anstyle_query::windows::enable_ansi_colors() == Some(false);
        let choice = if is_unable && choice == ColorChoice::Auto {
            ColorChoice::Never
        } else {
            choice
        };
        Self::choose(choice, no_color.as_deref(), is_terminal)
    }

    /// Applies the rule: a flag takes precedence over `NO_COLOR` (set and not empty), which takes precedence over the
    /// terminal.
    pub fn choose(choice: ColorChoice, no_color: Option<&OsStr>, is_terminal: bool) -> Self {
        let is_colored = match choice {
            ColorChoice::Always => true,
            ColorChoice::Never => false,
            ColorChoice::Auto => is_terminal && no_color.is_none_or(OsStr::is_empty),
        };
        Self {
            is_colored,
            reader: if is_terminal {
                Reader::Person
            } else {
                Reader::Program
            },
            is_compact: false,
        }
    }

    /// Replaces anvil's lines with shorter ones, if a person watches.
    #[must_use]
    pub fn compact(self) -> Self {
        Self {
            is_compact: self.is_watched(),
            ..self
        }
    }

    /// Returns whether shorter lines replace those of anvil.
    pub fn is_compact(self) -> bool {
        self.is_compact
    }

    /// Returns whether text is coloured.
    pub fn is_colored(self) -> bool {
        self.is_colored
    }

    /// Returns whether the text goes to a pipe or a file instead of a terminal.
    pub fn is_piped(self) -> bool {
        self.reader == Reader::Program
    }

    /// Returns whether lines may be arranged for a reader, because no tool parses them.
    pub fn is_watched(self) -> bool {
        self.reader == Reader::Person
    }

    /// Marks a text for a person who watches a coloured terminal.
    pub fn mark(self, mark: Mark, text: impl Display) -> String {
        if self.is_colored && self.is_watched() {
            format!("\u{1b}[{}m{text}\u{1b}[0m", mark.code())
        } else {
            text.to_string()
        }
    }

    /// Returns the style of standard error, which may be redirected by itself.
    pub(super) fn of_stderr(self) -> Self {
        if std::io::stderr().is_terminal() {
            return self;
        }
        Self {
            reader: Reader::Program,
            ..self
        }
    }

    /// Colours a text green, if colours are enabled.
    pub fn green(self, text: impl Display) -> String {
        if self.is_colored {
            format!("\u{1b}[32m{text}\u{1b}[0m")
        } else {
            text.to_string()
        }
    }
}
