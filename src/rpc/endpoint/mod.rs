//! What a URL names: a chain, and the layers in front of its methods.

pub(crate) mod branches;
pub mod chaos;
pub(crate) mod dispatch;
pub(crate) mod embedded;
pub(crate) mod registry;
