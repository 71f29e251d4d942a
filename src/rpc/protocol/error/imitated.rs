//! Imitates the errors of other providers, for chaos URLs.

use super::{Cause, RpcError};
use jsonrpsee::types::ErrorObjectOwned;
use serde::Serialize;
use serde_json::Value;

/// The parts of another provider's error that a standard JSON-RPC error object cannot hold.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Imitation {
    /// The HTTP status.
    status: u16,
    /// An object with the error's nonstandard fields.
    members: Option<Value>,
}

impl Imitation {
    /// Serializes an error object with the additional fields.
    pub(super) fn to_json(&self, object: &ErrorObjectOwned) -> serde_json::Result<Vec<u8>> {
        #[derive(Serialize)]
        struct Extended<'a> {
            code: i32,
            message: &'a str,
            #[serde(flatten)]
            members: &'a Value,
        }
        match &self.members {
            Some(members) => serde_json::to_vec(&Extended {
                code: object.code(),
                message: object.message(),
                members,
            }),
            None => serde_json::to_vec(object),
        }
    }
}

impl RpcError {
    /// Returns another provider's error, with its HTTP status.
    pub(crate) fn imitated(status: u16, code: i32, message: &str, data: Option<Value>) -> Self {
        let imitation = Imitation {
            status,
            members: None,
        };
        Self::from(ErrorObjectOwned::owned(code, message, data)).because(Cause::Imitated(imitation))
    }

    /// Adds the fields of an object to an imitated error, in place of `data`.
    pub(crate) fn with_members(mut self, members: Value) -> Self {
        if let Some(Cause::Imitated(imitation)) = self.cause.as_deref_mut() {
            imitation.members = Some(members);
        }
        self
    }

    /// Returns the HTTP status of an imitated error.
    pub(crate) fn status(&self) -> Option<u16> {
        match self.cause.as_deref() {
            Some(Cause::Imitated(imitation)) => Some(imitation.status),
            _ => None,
        }
    }
}
