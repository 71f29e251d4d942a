//! Counts votes only if all voters still held them at one point in time.
//!
//! A voter may lose its disk during an election. Its recovery detects every completed election (see
//! `start::bootstrap`), but not one that its lost vote helps to complete later. Meanwhile the voter could acknowledge
//! writes of the old leader, which the new one lacks. So before a candidate counts the vote of a second or later peer,
//! it requests all votes again. With three voters the first peer's vote decides, so elections take no longer.
//!
//! Source: E. Michael et al., *Recovering Shared Objects Without Stable Storage* (DISC 2017).

use super::{Peer, Rpc, message::Request, wire::Candidacy};
use crate::type_config::{TypeConfig, Vote};
use futures::future::join_all;
use openraft::{AsyncRuntime, raft::VoteResponse};
use praline_types::MemberId;
use std::time::Duration;

/// The newest election in which a peer has voted for this member.
pub(crate) struct Election {
    vote: Vote,
    voters: Vec<MemberId>,
    /// The number of appends that this member had sent at the first vote. A later append means that it has won.
    appends: u64,
}

impl<RT: AsyncRuntime> Peer<RT> {
    /// Requests the peer's vote, and reports it as granted only if it is safe to count.
    pub(super) async fn confirmed_vote(
        &self,
        request: Candidacy,
        timeout: Duration,
    ) -> Rpc<RT, VoteResponse<TypeConfig<RT>>> {
        let ask = |voter| async move {
            let peer = self.outgoing.client(voter);
            peer.request_vote(Request::Vote(request), timeout).await
        };
        let mut response = ask(self.target).await?;
        if response.vote_granted {
            response.vote_granted = match self.add_vote(request.vote) {
                None => false,
                Some(voters) if voters.len() == 1 => true,
                Some(voters) => {
                    let mut responses = join_all(voters.into_iter().map(ask)).await.into_iter();
                    responses.all(|response| response.is_ok_and(|again| again.vote_granted))
                }
            };
        }
        Ok(response)
    }

    /// Records the peer's vote, and returns all peers that have voted; `None` if the election is over.
    fn add_vote(&self, vote: Vote) -> Option<Vec<MemberId>> {
        let appends = self.outgoing.acks.last_sent();
        let mut election = self.outgoing.election.lock();
        election.take_if(|election| election.vote < vote);
        let election = election.get_or_insert(Election {
            vote,
            voters: Vec::new(),
            appends,
        });
        (election.vote == vote && election.appends == appends).then(|| {
            election.voters.push(self.target);
            election.voters.clone()
        })
    }
}
