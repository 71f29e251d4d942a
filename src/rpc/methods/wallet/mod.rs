//! The node as a wallet: `wallet_*` and `personal_*`.

mod calls;
mod personal;
mod requests;

use super::table::Method;

pub(super) static TABLES: &[&[Method]] = &[calls::METHODS, personal::METHODS, requests::METHODS];
