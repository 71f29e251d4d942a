//! The golden bytes of the messages. Members of all releases send these, so no expected value may change.

#![allow(clippy::unwrap_used)]

use super::*;
use crate::{
    EntryContent, LeaderId, StoredMembership,
    network::message::{PeerStatus, Request, Response, SnapshotChunk, SnapshotEnd, decode, encode},
    type_config::RaftMembership,
};
use alloy::primitives::hex;
use openraft_rt_tokio::TokioRuntime as Tokio;
use praline_types::{Member, Payload, PublicKey};
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;

const AT: LogId = LogId {
    leader_id: LeaderId {
        term: 5,
        node_id: 2,
    },
    index: 9,
};

#[track_caller]
fn has_bytes<T: Serialize + DeserializeOwned>(message: &T, golden: &str) {
    let golden = hex::decode(golden.replace(' ', "")).unwrap();
    assert_eq!(hex::encode(encode(message, 0)), hex::encode(&golden));
    assert_eq!(encode(&decode::<T>(&golden).unwrap(), 0), golden);
}

fn candidacy(leadership_transfer_from: Option<Vote>) -> Candidacy {
    VoteRequest::<TypeConfig<Tokio>> {
        vote: Vote::new(6, 3),
        last_log_id: Some(AT),
        leadership_transfer_from,
    }
    .into()
}

#[test]
fn requests_keep_their_bytes() {
    let (vote, at) = (Vote::new_committed(5, 2), Some(AT));
    let member = Member {
        name: "a".into(),
        public_key: PublicKey([7; 32]),
        peer_address: "b".into(),
        rpc_address: "c".into(),
    };
    let membership = RaftMembership::new(vec![[2].into()], BTreeMap::from([(2, member)])).unwrap();
    let members = format!("010102 0102 0161 {} 0162 0163", "07".repeat(32));
    let contents = [
        EntryContent::Blank,
        EntryContent::Normal(Payload(vec![0xab].into())),
        EntryContent::Membership(membership.clone()),
    ];
    let entries = contents
        .map(|payload| Entry {
            log_id: AT,
            payload,
        })
        .into();
    has_bytes(
        &Request::Append(Append {
            vote,
            prev_log_id: at,
            entries,
            leader_commit: None,
        }),
        &format!("00 050201 01050209 03 05020900 0502090101ab 05020902 {members} 00"),
    );
    has_bytes(
        &Request::Vote(candidacy(Some(vote))),
        "01 060300 01050209 01",
    );
    has_bytes(&Request::PreVote(candidacy(None)), "02 060300 01050209 00");
    has_bytes(
        &Request::TransferLeader(Handover {
            from: vote,
            to: 3,
            last_log_id: at,
        }),
        "03 050201 03 01050209",
    );
    has_bytes(
        &Request::SnapshotChunk(SnapshotChunk {
            transfer: 1,
            sequence: 2,
            data: vec![0xab].into(),
        }),
        "04 01 02 01ab",
    );
    let membership = StoredMembership::new(at, membership);
    has_bytes(
        &Request::SnapshotEnd(SnapshotEnd {
            transfer: 1,
            chunks: 2,
            bytes: 3,
            crc32: 4,
            vote,
            last_log_id: at,
            membership,
        }),
        &format!("05 01020304 050201 01050209 01050209 {members}"),
    );
    has_bytes(&Request::Status, "06");
}

#[test]
fn responses_keep_their_bytes() {
    let (vote, at) = (Vote::new_committed(5, 2), Some(AT));
    let refused = |refusal| Response::TransferLeader(Err(refusal));
    let status = PeerStatus {
        last_log_index: Some(9),
        leads: true,
        votes: false,
        vote,
        membership_at: None,
        voters: [2].into(),
    };
    for (response, golden) in [
        (Response::Append(Appended::Success), "00 00"),
        (
            Response::Append(Appended::PartialSuccess(at)),
            "00 01 01050209",
        ),
        (Response::Append(Appended::Conflict), "00 02"),
        (Response::Append(Appended::HigherVote(vote)), "00 03 050201"),
        (
            Response::Vote(Ballot {
                vote,
                is_granted: false,
                last_log_id: at,
            }),
            "01 050201 00 01050209",
        ),
        (Response::TransferLeader(Ok(())), "02 00"),
        (
            refused(HandoverRefusal::VoteChanged {
                expected: vote,
                actual: Vote::new(6, 3),
            }),
            "02 01 00 050201 060300",
        ),
        (
            refused(HandoverRefusal::LogNotFlushed {
                expected: at,
                actual: None,
            }),
            "02 01 01 01050209 00",
        ),
        (Response::SnapshotTaken, "03"),
        (Response::SnapshotInstalled(vote), "04 050201"),
        (Response::Failed("a".into()), "05 0161"),
        (Response::Status(status), "06 0109 01 00 050201 00 0102"),
    ] {
        has_bytes(&response, golden);
    }
}

#[test]
fn a_handover_ends_only_the_lease_of_the_term_before_it() {
    let (leader, later_leader) = (Vote::new_committed(5, 2), Vote::new_committed(6, 1));
    let ended = |from, own| {
        candidacy(from)
            .into_request::<Tokio>(own)
            .leadership_transfer_from
    };
    assert_eq!(ended(Some(leader), leader), Some(leader));
    assert_eq!(ended(Some(leader), later_leader), None);
    assert_eq!(ended(None, leader), None);
}
