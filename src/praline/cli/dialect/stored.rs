//! Recognizes a stored chain that was made when Praline read ganache's flags literally, with their
//! quotes. Versions up to 0.7.0 did so, and ganache's reading would lose that chain's accounts.

use crate::{
    cli::flags,
    config::{Config, Settings},
};
use alloy::primitives::{Address, hex};
use std::{ffi::OsString, fs, path::PathBuf};

/// Returns whether the `literal` flags have made a chain that the `rewritten` ones would not find,
/// or whose accounts they would not have.
pub(super) fn was_made_by(literal: &[OsString], rewritten: &[OsString]) -> bool {
    let settings_of =
        |words| flags::settings(&flags::command().try_get_matches_from(words).ok()?).ok();
    let check = || {
        let old = settings_of(literal)?;
        let file = file_with_accounts(&old)?;
        let new = settings_of(rewritten)?;
        if file_with_accounts(&new).as_ref() != Some(&file) {
            return Some(true);
        }
        let (mut lost, kept) = (accounts(&old)?, accounts(&new)?);
        lost.retain(|address| !kept.contains(address));
        let lost = hex::encode(lost.first()?);
        Some(
            fs::read_to_string(file)
                .ok()?
                .to_ascii_lowercase()
                .contains(&lost),
        )
    };
    literal != rewritten && check() == Some(true)
}

/// Returns a file that lists the accounts of the stored chain, if there is such a chain.
fn file_with_accounts(settings: &Settings) -> Option<PathBuf> {
    let path = |key| settings.get(key)?.as_str().map(PathBuf::from);
    let members = path("storage.data_dir").and_then(|dir| dir.read_dir().ok());
    let members = members.into_iter().flatten().flatten();
    let files = members.map(|member| {
        member
            .path()
            .join(crate::node::dir::data_dir::SETTINGS_FILE)
    });
    files
        .chain(path("files.state"))
        .chain(path("files.load_state"))
        .find(|file| file.is_file())
}

fn accounts(settings: &Settings) -> Option<Vec<Address>> {
    let config = Config::parse("", None, settings).ok()?;
    Some(
        config
            .chain
            .accounts
            .iter()
            .map(|account| account.address)
            .collect(),
    )
}
