//! Counts votes only if their voters held them at the same time.
//!
//! A voter may lose its disk during an election. Its recovery finds every complete majority (see `bootstrap`), but not
//! one that its lost vote completes later. Meanwhile the voter could acknowledge writes of the old leader, which the new
//! one lacks. So before a candidate counts a second or later vote of a peer, it requests all of them again. With three
//! voters the first vote decides, and an election takes no longer.
//!
//! Source: E. Michael et al., *Recovering Shared Objects Without Stable Storage* (DISC 2017).

use super::{Peer, Rpc, message::Request};
use crate::type_config::{TypeConfig, Vote};
use futures::future::join_all;
use openraft::{
    AsyncRuntime,
    raft::{VoteRequest, VoteResponse},
};
use praline_types::MemberId;
use std::time::Duration;

/// The newest election in which a peer has voted for this member.
pub(crate) struct Election {
    vote: Vote,
    voters: Vec<MemberId>,
    /// The number of this member's appends at the first vote. Further ones show that it is elected.
    appends: u64,
}

impl<RT: AsyncRuntime> Peer<RT> {
    /// Requests the peer's vote, and returns it as granted if it may be counted.
    pub(super) async fn confirmed_vote(
        &self,
        request: VoteRequest<TypeConfig<RT>>,
        timeout: Duration,
    ) -> Rpc<RT, VoteResponse<TypeConfig<RT>>> {
        let request = &request;
        let ask = |voter| async move {
            let peer = self.outgoing.client(voter);
            peer.request_vote(Request::Vote(request.clone()), timeout)
                .await
        };
        let mut response = ask(self.target).await?;
        if response.vote_granted {
            response.vote_granted = match self.add_vote(request.vote) {
                None => false,
                Some(voters) if voters.len() == 1 => true,
                Some(voters) => {
                    let mut answers = join_all(voters.into_iter().map(ask)).await.into_iter();
                    answers.all(|answer| answer.is_ok_and(|it| it.vote_granted))
                }
            };
        }
        Ok(response)
    }

    /// Records the peer's vote, and returns all peers that have voted; `None` if the election is over.
    fn add_vote(&self, vote: Vote) -> Option<Vec<MemberId>> {
        let appends = self.outgoing.acks.last_sent();
        let mut election = self.outgoing.election.lock();
        election.take_if(|it| it.vote < vote);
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
