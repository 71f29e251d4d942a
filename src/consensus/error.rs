//! Defines the start-up errors of the consensus.

use praline_types::MemberId;

/// The reason why the consensus could not start.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ConsensusError {
    /// The timing settings contradict each other.
    #[error("the timing of the consensus is not possible: {0}")]
    Config(String),
    /// This node is not one of the members.
    #[error("member {0} is not in the list of members")]
    NotAMember(MemberId),
    /// The consensus metadata in the application's stored state cannot be decoded.
    #[error("the record of the stored state cannot be read: {0}")]
    Record(String),
    /// The data directory has files of two different clusters.
    #[error(
        "the chain in this directory and its `cluster.json` belong to two clusters: put the directory's own files \
         back, or remove the directory to recover it from the other members"
    )]
    Mixed,
    /// The log or the application failed.
    #[error("{0}")]
    Storage(String),
}

/// The reason why stored or received bytes cannot be decoded.
pub type DecodeError =
    postcard::DeserializerError<postcard::UnexpectedEnd, std::convert::Infallible>;
