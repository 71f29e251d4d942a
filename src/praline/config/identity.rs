//! Reads and writes the ed25519 key pairs of members (RFC 8032), as hex in the config or in key files.
//!
//! A secret key has 64 bytes, the seed and the public key, as in `NaCl` and libsodium. A key file has only these
//! digits, with access for its owner (mode 0600).

use super::{
    Config, MemberConfig,
    error::{ConfigError, Problem},
    open_private,
};
use alloy::primitives::hex;
use ed25519_dalek::{SigningKey, VerifyingKey};
use praline_types::PublicKey;
use std::{
    fs::File,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// The size of the largest key file.
const KEY_FILE_BYTES_MAX: u64 = 4096;

/// Where a member's secret key is stored.
#[derive(Clone, Debug)]
pub(crate) enum SecretSource {
    /// In the config, which makes it public. This is for demonstrations.
    InFile(SigningKey),
    /// In a file that is read at the start of the member.
    KeyFile(PathBuf),
    /// Generated for this cluster, and never written to a config.
    Generated(SigningKey),
    /// On the machine where the member runs.
    Elsewhere,
}

impl Config {
    /// Returns the secret key of a member that runs in this process; reads its key file.
    pub(crate) fn secret_key(&self, member: &MemberConfig) -> Result<SigningKey, ConfigError> {
        match &member.secret {
            SecretSource::InFile(key) | SecretSource::Generated(key) => Ok(key.clone()),
            SecretSource::KeyFile(path) => read_key_file(path)
                .and_then(|key| check_pair(&key, member.member.public_key).map(|()| key))
                .map_err(|problem| ConfigError::KeyFile {
                    path: path.clone(),
                    member: member.member.name.clone(),
                    problem,
                }),
            SecretSource::Elsewhere => Err(ConfigError::NoSecretKey {
                config: self.name(),
                member: member.member.name.clone(),
            }),
        }
    }
}

/// Returns the public half of a secret key.
pub(crate) fn public_key_of(key: &SigningKey) -> PublicKey {
    PublicKey(key.verifying_key().to_bytes())
}

/// Reads a public key: 64 hex digits.
pub(crate) fn parse_public_key(text: &str) -> Result<PublicKey, Problem> {
    let digits = text.strip_prefix("0x").unwrap_or(text);
    if digits.chars().count() != 64 {
        return Err(Problem::PublicKeyLength(digits.chars().count()));
    }
    let mut bytes = [0; 32];
    hex::decode_to_slice(digits, &mut bytes).map_err(|_| Problem::Hex(digits.to_owned()))?;
    VerifyingKey::from_bytes(&bytes).map_err(|_| Problem::PublicKeyPoint)?;
    Ok(PublicKey(bytes))
}

/// Reads a secret key: 128 hex digits (seed and public key) or 64 (the seed). Messages never repeat it.
pub(crate) fn parse_secret_key(text: &str) -> Result<SigningKey, Problem> {
    let text = text.trim();
    let digits = text.strip_prefix("0x").unwrap_or(text);
    let refuse_digits = |_| Problem::SecretHex;
    match digits.chars().count() {
        64 => {
            let mut seed = [0; 32];
            hex::decode_to_slice(digits, &mut seed).map_err(refuse_digits)?;
            Ok(SigningKey::from_bytes(&seed))
        }
        128 => {
            let mut pair = [0; 64];
            hex::decode_to_slice(digits, &mut pair).map_err(refuse_digits)?;
            SigningKey::from_keypair_bytes(&pair).map_err(|_| Problem::SecretKeyHalves)
        }
        length => Err(Problem::SecretKeyLength(length)),
    }
}

/// Checks that the two keys are a pair.
pub(super) fn check_pair(secret: &SigningKey, public: PublicKey) -> Result<(), Problem> {
    let actual = public_key_of(secret);
    if actual == public {
        Ok(())
    } else {
        Err(Problem::KeyMismatch {
            expected: public.to_string(),
            actual: actual.to_string(),
        })
    }
}

/// Reads a key file, which only its owner may be able to read.
pub(crate) fn read_key_file(path: &Path) -> Result<SigningKey, Problem> {
    let file = File::open(path).map_err(Problem::KeyFileRead)?;
    check_mode(&file)?;
    let text = super::text::read_from(file, KEY_FILE_BYTES_MAX).map_err(Problem::KeyFileRead)?;
    parse_secret_key(&text)
}

/// Writes a new key file with mode 0600. An existing file is an error.
pub(crate) fn write_key_file(path: &Path, key: &SigningKey) -> io::Result<()> {
    let mut file = open_private(File::options().write(true).create_new(true), path)?;
    let written = writeln!(file, "{}", hex::encode(key.to_keypair_bytes()));
    if let Err(error) = written.and_then(|()| super::sync_content(&file, path)) {
        // A partly written key file would block later starts, even after the disk has space again.
        let _ = std::fs::remove_file(path);
        return Err(error);
    }
    super::sync_name(path)
}

#[cfg(unix)]
fn check_mode(file: &File) -> Result<(), Problem> {
    use std::os::unix::fs::PermissionsExt as _;
    let mode = file
        .metadata()
        .map_err(Problem::KeyFileRead)?
        .permissions()
        .mode()
        & 0o777;
    let is_private = mode.trailing_zeros() >= 6; // nothing for group and others
    if is_private {
        Ok(())
    } else {
        Err(Problem::KeyFileMode(mode))
    }
}

#[cfg(not(unix))]
fn check_mode(_file: &File) -> Result<(), Problem> {
    Ok(())
}
