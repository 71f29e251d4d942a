//! Prints the program's own log, beside the output that users asked for.
//!
//! The log goes to stdout through the [`Printer`]. Harnesses treat any output on stderr as a failed start. `RUST_LOG`
//! selects the events, or `-v`. By default, warnings of this program and errors of its libraries are printed.

use super::{Format, Printer, Target};
use praline_output::{Mark, Style};
use std::{fmt, io};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::{
    EnvFilter,
    fmt::{FmtContext, FormatEvent, FormatFields, MakeWriter, format::Writer},
    registry::LookupSpan,
};

/// Starts the log for the whole process; a second call changes nothing.
pub(crate) fn start_tracing(printer: &Printer, verbosity: u8) {
    if printer.format() == Format::Quiet {
        return;
    }
    let chosen_filter = EnvFilter::try_from_default_env();
    let wants_log = chosen_filter.is_ok() || matches!(verbosity, 1 | 2);
    let filter = chosen_filter.unwrap_or_else(|_| EnvFilter::new(default_directives(verbosity)));
    let builder = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(Lines(printer.clone()))
        .with_ansi(printer.style().is_colored());
    // The call fails only if there is a subscriber already.
    let _ = match printer.format() {
        Format::Json => builder.json().flatten_event(true).try_init(),
        Format::Text if printer.style().is_compact() && !wants_log => {
            builder.event_format(Advice(printer.style())).try_init()
        }
        Format::Text | Format::Quiet => builder.try_init(),
    };
}

/// Returns the filter for `-v`, `-vv`, … openraft's `raft_inner` only repeats the errors that it returns, also those
/// of calls that meet an orderly stop. Its other errors are such stops too, or end the member, which then says why.
fn default_directives(verbosity: u8) -> &'static str {
    match verbosity {
        1 => "warn,praline=info,openraft::raft::raft_inner=off",
        2 => "info,praline=debug",
        // Higher levels print traces, which log lines should not interrupt.
        _ => "error,praline=warn,openraft=off",
    }
}

/// Formats an event as a plain sentence, for a person who has not asked for a log.
struct Advice(Style);

impl<S, N> FormatEvent<S, N> for Advice
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let label = if *event.metadata().level() == Level::ERROR {
            self.0.mark(Mark::Failure, "Error:")
        } else {
            self.0.mark(Mark::Warning, "Warning:")
        };
        write!(writer, "{label} ")?;
        context.format_fields(writer, event)
    }
}

/// Creates a writer for each event, which prints the complete line.
#[derive(Clone, Debug)]
struct Lines(Printer);

/// One event's text.
#[derive(Debug)]
struct Line {
    printer: Printer,
    text: Vec<u8>,
}

impl<'a> MakeWriter<'a> for Lines {
    type Writer = Line;

    fn make_writer(&'a self) -> Line {
        Line {
            printer: self.0.clone(),
            text: Vec::new(),
        }
    }
}

impl io::Write for Line {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.text.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        let text = String::from_utf8_lossy(&self.text);
        let text = text.trim_end();
        if !text.is_empty() {
            self.printer.print(Target::Stdout, text);
        }
    }
}
