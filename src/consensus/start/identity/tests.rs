#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn members_of_different_clusters_refuse_each_other() {
    let (one, other) = (B256::repeat_byte(1), B256::repeat_byte(2));
    assert!(is_same_cluster(Some(one), Some(one)));
    assert!(!is_same_cluster(Some(one), Some(other)));
    for own in [None, Some(one)] {
        assert!(is_same_cluster(own, None) && is_same_cluster(None, own));
    }
}

#[test]
fn an_id_is_a_proposal_until_it_is_stored() {
    let record = Arc::new(MemoryRecord::new(B256::repeat_byte(9)));
    let identity = Identity::new(record.clone());
    identity.propose(B256::repeat_byte(1));
    identity.propose(B256::repeat_byte(2));
    assert_eq!(identity.cluster(), Some(B256::repeat_byte(2)));
    assert_eq!((identity.settled(), record.cluster()), (None, None));
    identity.settle(B256::repeat_byte(3)).unwrap();
    identity.propose(B256::repeat_byte(4));
    assert_eq!(identity.settled(), Some(B256::repeat_byte(3)));
    assert_eq!(record.cluster(), identity.settled());
}

#[test]
fn the_id_follows_a_request_and_an_earlier_version_sends_none() {
    let cluster = B256::repeat_byte(7);
    let stamped = stamp(Bytes::from_static(b"request"), cluster);
    assert!(stamped.starts_with(b"request"));
    assert_eq!(stamp_of(&stamped[7..]), Some(cluster));
    assert_eq!(stamp_of(&[]), None);
}
