//! Reads a project's `.env`, which a password manager may serve through a named pipe.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
    sync::mpsc,
    thread,
    time::Duration,
};

/// How long a pipe may be silent before the user is told what the program waits for.
const NOTICE_AFTER: Duration = Duration::from_secs(1);
/// How much longer the program waits for a pipe that it can do without.
const OPTIONAL_WAIT: Duration = Duration::from_secs(9);

/// Whether the program can start without the variables of `.env`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum EnvNeed {
    /// A chain forks a network by its name.
    Required,
    /// Only a chain that a client creates later could name a network.
    Optional,
}

thread_local! {
    /// A pipe may deliver its content only once, or ask the user each time, so the content is kept.
    static PIPE_CONTENTS: RefCell<BTreeMap<PathBuf, Vec<u8>>> = RefCell::default();
}

/// Returns the content of a `.env`. That of a pipe is empty if the program has stopped waiting.
pub(super) fn read(path: &Path, need: EnvNeed) -> io::Result<Vec<u8>> {
    if fs::metadata(path)?.is_file() {
        return fs::read(path);
    }

    Ok(PIPE_CONTENTS.with_borrow_mut(|contents| {
        let entry = contents.entry(path.to_owned());
        entry.or_insert_with(|| read_pipe(path, need)).clone()
    }))
}

fn read_pipe(path: &Path, need: EnvNeed) -> Vec<u8> {
    let (sender, receiver) = mpsc::channel();
    let pipe = path.to_owned();
    thread::spawn(move || sender.send(fs::read(pipe).unwrap_or_default()));
    if let Ok(content) = receiver.recv_timeout(NOTICE_AFTER) {
        return content;
    }

    let path = path.display();
    warn(&format!(
        "waiting for the pipe `{path}`; unlock the password manager that writes to it"
    ));
    let content = match need {
        EnvNeed::Required => receiver.recv().ok(),
        EnvNeed::Optional => receiver.recv_timeout(OPTIONAL_WAIT).ok(),
    };
    content.unwrap_or_else(|| {
        warn(&format!(
            "starting without `{path}`; to fork a network that needs its variables, \
             restart Praline once the pipe delivers"
        ));
        Vec::new()
    })
}

/// Writes to standard error, because the printer starts only once the config is complete.
fn warn(message: &str) {
    // Nothing can report a failure of standard error.
    let _ = writeln!(io::stderr(), "Warning: {message}");
}
