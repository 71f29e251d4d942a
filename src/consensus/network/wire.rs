//! Defines Raft's own messages as they travel between members, and converts them to and from openraft's.
//!
//! *Invariant.* These types are frozen, so a new version of openraft can change only the conversions. Votes, log ids and
//! entries are the types of the log on disk. The tests hold the bytes of all of them.

use crate::type_config::{Entry, LogId, TypeConfig, Vote};
use openraft::{
    AsyncRuntime,
    raft::{
        AppendEntriesRequest, AppendError, AppendResult, TransferLeaderError,
        TransferLeaderRequest, VoteRequest, VoteResponse,
    },
};
use praline_types::MemberId;
use serde::{Deserialize, Serialize};

/// Entries of a leader, or its heartbeat.
#[derive(Serialize, Deserialize)]
pub(crate) struct Append {
    pub(crate) vote: Vote,
    pub(crate) prev_log_id: Option<LogId>,
    pub(crate) entries: Vec<Entry>,
    pub(crate) leader_commit: Option<LogId>,
}

impl<RT: AsyncRuntime> From<AppendEntriesRequest<TypeConfig<RT>>> for Append {
    fn from(request: AppendEntriesRequest<TypeConfig<RT>>) -> Self {
        let AppendEntriesRequest {
            vote,
            prev_log_id,
            entries,
            leader_commit,
        } = request;
        Self {
            vote,
            prev_log_id,
            entries,
            leader_commit,
        }
    }
}

impl Append {
    pub(super) fn into_request<RT: AsyncRuntime>(self) -> AppendEntriesRequest<TypeConfig<RT>> {
        let Self {
            vote,
            prev_log_id,
            entries,
            leader_commit,
        } = self;
        AppendEntriesRequest {
            vote,
            prev_log_id,
            entries,
            leader_commit,
        }
    }
}

/// The response to an [`Append`].
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum Appended {
    Success,
    /// The member has stored the entries up to this one. No release sends it.
    PartialSuccess(Option<LogId>),
    /// The member lacks the entry before the sent ones.
    Conflict,
    HigherVote(Vote),
}

impl Appended {
    pub(super) fn of<RT: AsyncRuntime>(result: &AppendResult<TypeConfig<RT>>) -> Self {
        match result {
            Ok(_) => Self::Success,
            Err(AppendError::Conflict { .. }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(*vote),
        }
    }

    /// Returns the result of the entries after `previous` up to `last`; `None` for a conflict without a previous entry.
    pub(super) fn into_result<RT: AsyncRuntime>(
        self,
        previous: Option<LogId>,
        last: Option<LogId>,
    ) -> Option<AppendResult<TypeConfig<RT>>> {
        Some(match self {
            Self::Success => Ok(last),
            Self::PartialSuccess(stored) => Ok(stored),
            Self::Conflict => Err(AppendError::Conflict {
                log_id: previous?,
                hint: None,
            }),
            Self::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
        })
    }
}

/// A candidate's request for a vote or a pre-vote.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Candidacy {
    pub(super) vote: Vote,
    last_log_id: Option<LogId>,
    /// Whether the leader of the term before has asked for this election, so that its lease does not count.
    is_handover: bool,
}

impl<RT: AsyncRuntime> From<VoteRequest<TypeConfig<RT>>> for Candidacy {
    fn from(request: VoteRequest<TypeConfig<RT>>) -> Self {
        let VoteRequest {
            vote,
            last_log_id,
            leadership_transfer_from,
        } = request;
        Self {
            vote,
            last_log_id,
            is_handover: leadership_transfer_from.is_some(),
        }
    }
}

impl Candidacy {
    /// Returns the request for a voter whose vote is `own`. openraft wants the vote of the leader that hands over, which
    /// the message lacks. A delayed handover must not end the lease of a later leader, so the terms are compared.
    pub(super) fn into_request<RT: AsyncRuntime>(self, own: Vote) -> VoteRequest<TypeConfig<RT>> {
        let follows_own_term = own.leader_id.term.checked_add(1) == Some(self.vote.leader_id.term);
        VoteRequest {
            vote: self.vote,
            last_log_id: self.last_log_id,
            leadership_transfer_from: (self.is_handover && follows_own_term).then_some(own),
        }
    }
}

/// The response to a [`Candidacy`].
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Ballot {
    vote: Vote,
    is_granted: bool,
    last_log_id: Option<LogId>,
}

impl<RT: AsyncRuntime> From<VoteResponse<TypeConfig<RT>>> for Ballot {
    fn from(response: VoteResponse<TypeConfig<RT>>) -> Self {
        let VoteResponse {
            vote,
            vote_granted,
            last_log_id,
        } = response;
        Self {
            vote,
            is_granted: vote_granted,
            last_log_id,
        }
    }
}

impl Ballot {
    pub(super) fn into_response<RT: AsyncRuntime>(self) -> VoteResponse<TypeConfig<RT>> {
        VoteResponse::new(self.vote, self.last_log_id, self.is_granted)
    }
}

/// A leader's request that a voter starts an election.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Handover {
    pub(crate) from: Vote,
    pub(crate) to: MemberId,
    /// The entry that the voter must have stored first.
    pub(crate) last_log_id: Option<LogId>,
}

impl<RT: AsyncRuntime> From<TransferLeaderRequest<TypeConfig<RT>>> for Handover {
    fn from(request: TransferLeaderRequest<TypeConfig<RT>>) -> Self {
        Self {
            from: *request.from_leader(),
            to: *request.to_node_id(),
            last_log_id: request.last_log_id().copied(),
        }
    }
}

impl Handover {
    pub(super) fn into_request<RT: AsyncRuntime>(self) -> TransferLeaderRequest<TypeConfig<RT>> {
        TransferLeaderRequest::new(self.from, self.to, self.last_log_id)
    }
}

/// The reason why a voter refuses a [`Handover`].
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) enum HandoverRefusal {
    VoteChanged {
        expected: Vote,
        actual: Vote,
    },
    LogNotFlushed {
        expected: Option<LogId>,
        actual: Option<LogId>,
    },
}

impl<RT: AsyncRuntime> From<TransferLeaderError<TypeConfig<RT>>> for HandoverRefusal {
    fn from(error: TransferLeaderError<TypeConfig<RT>>) -> Self {
        match error {
            TransferLeaderError::VoteChanged { expected, actual } => {
                Self::VoteChanged { expected, actual }
            }
            TransferLeaderError::LogNotFlushed { expected, actual } => {
                Self::LogNotFlushed { expected, actual }
            }
        }
    }
}

impl HandoverRefusal {
    pub(super) fn into_error<RT: AsyncRuntime>(self) -> TransferLeaderError<TypeConfig<RT>> {
        match self {
            Self::VoteChanged { expected, actual } => {
                TransferLeaderError::VoteChanged { expected, actual }
            }
            Self::LogNotFlushed { expected, actual } => {
                TransferLeaderError::LogNotFlushed { expected, actual }
            }
        }
    }
}

#[cfg(test)]
mod tests;
