#![allow(clippy::unwrap_used)]
use super::*;
use crate::{Limits, context::caller::Caller, endpoint::Endpoint, server::Tokio, testing::context};
use alloy::primitives::Address;
use praline_types::ByteBudget;
use serde_json::json;

#[test]
fn subscriptions_have_ids_and_a_limit() {
    let session = Session::new(2, Arc::new(Tokio::default()));
    let subscribe = |topic| session.subscribe(topic, ByteBudget::new(0).reserve(0).unwrap());
    assert!(!session.is_subscribed());
    let first = subscribe(Topic::Heads).unwrap();
    let second = subscribe(Topic::Syncing).unwrap();
    assert!(first.starts_with("0x") && first != second);
    assert_eq!(subscribe(Topic::Heads).unwrap_err().code(), -32000);
    assert!(session.unsubscribe(&first));
    assert!(!session.unsubscribe(&first));
    assert!(session.is_subscribed());
    assert!(session.unsubscribe(&second));
    assert!(!session.is_subscribed());
}

#[test]
fn ids_are_quantities() {
    for _ in 0..64 {
        let id = random_id(&Tokio::default()).unwrap();
        assert!(!id.starts_with("0x0") && id.len() <= 34, "{id}");
    }
}

/// A web page can open thousands of connections, each with the maximum number of criteria.
#[tokio::test]
async fn subscriptions_of_all_connections_share_the_memory_for_criteria() {
    let addresses = vec![Address::ZERO; 100];
    let call =
        json!({"id": 1, "method": "eth_subscribe", "params": ["logs", {"address": addresses}]});
    let call = call.to_string();
    let limits = Limits {
        criteria_bytes: LogFilter::new(addresses, Vec::new()).bytes(),
        ..Limits::default()
    };
    let (_cluster, context) = context(limits);
    let endpoint = Endpoint::new(context);
    let [first, second] = [(); 2].map(|()| Arc::new(Session::new(2, Arc::new(Tokio::default()))));
    let subscribe = async |session: &Arc<Session>| {
        let caller = Caller::local(endpoint.context()).with_session(session);
        let reply = endpoint.dispatch(call.as_bytes(), &caller).await;
        String::from_utf8(reply.unwrap().into_text()).unwrap()
    };
    assert!(subscribe(&first).await.contains("result"));
    assert!(subscribe(&second).await.contains("-32000"));
    drop(first);
    assert!(subscribe(&second).await.contains("result"));
}
