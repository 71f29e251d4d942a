//! Serves JSON-RPC without a server, for a program that embeds a member, such as a browser tab.

use super::Endpoint;
use crate::{
    context::{
        Context,
        caller::Caller,
        cluster_watch::{ClusterStates, PERIOD},
        host::Host,
        node::Node,
        session::{Session, Subscription},
        settings::RpcSettings,
    },
    debugger::printer::ExecutionPrinter,
    methods::status_json,
    protocol::response::Reply,
};
use futures::future::{Either, select};
use praline_replica::{
    api::{Backend, ChainEvent},
    faults::Control,
};
use std::{pin::pin, sync::Arc};
use tokio::sync::broadcast::{Receiver, Sender, error::RecvError};

/// Handles the JSON-RPC messages of the embedding program, including subscriptions.
#[derive(Debug)]
pub struct EmbeddedRpc {
    endpoint: Arc<Endpoint>,
    caller: Caller,
    session: Arc<Session>,
}

/// The messages of subscriptions.
#[derive(Debug)]
pub struct Notifications {
    context: Arc<Context>,
    session: Arc<Session>,
    events: Receiver<ChainEvent>,
    states: ClusterStates,
    /// The subscriptions that have already received the cluster's state.
    informed: Arc<Vec<Subscription>>,
}

impl EmbeddedRpc {
    /// Creates the methods for a member; `events` are the changes of its chain.
    pub fn new(
        backend: Arc<dyn Backend>,
        events: Sender<ChainEvent>,
        host: Arc<dyn Host>,
        settings: RpcSettings,
        faults: Option<Arc<Control>>,
    ) -> Self {
        let node = Node {
            faults,
            ..Node::new(settings, host)
        };
        let context = Context::new(node, backend, events.into(), ExecutionPrinter::default());
        let caller = Caller::local(&context);
        Self::of(Arc::new(Endpoint::new(Arc::new(context))), caller)
    }

    pub(crate) fn of(endpoint: Arc<Endpoint>, caller: Caller) -> Self {
        let context = endpoint.context();
        let subscriptions = context.node.limits().subscriptions_per_connection;
        let session = Arc::new(Session::new(subscriptions, Arc::clone(&context.node.host)));
        Self {
            caller: caller.with_session(&session),
            endpoint,
            session,
        }
    }

    /// Returns a new connection to the same methods, with its own subscriptions.
    #[must_use]
    pub fn connection(&self) -> Self {
        Self::of(Arc::clone(&self.endpoint), self.caller.clone())
    }

    /// Responds to a call or a batch. Returns `None` if it contains only notifications.
    pub async fn answer(&self, message: &[u8]) -> Option<Vec<u8>> {
        let reply = self.endpoint.handle(message, &self.caller).await;
        reply.map(Reply::into_text)
    }

    /// Returns a receiver of future subscription messages.
    pub fn notifications(&self) -> Notifications {
        let context = self.endpoint.context();
        Notifications {
            events: context.events.subscribe(),
            states: context.cluster.states(),
            informed: Arc::default(),
            session: Arc::clone(&self.session),
            context: Arc::clone(context),
        }
    }
}

impl Notifications {
    /// Waits for the next messages. Returns `None` once the member has stopped.
    pub async fn next(&mut self) -> Option<Vec<Vec<u8>>> {
        loop {
            let tick = self.context.node.host.sleep(PERIOD);
            let event = match select(pin!(self.events.recv()), tick).await {
                Either::Left((event, _)) => Some(event),
                Either::Right(_) => None,
            };
            let messages = match event {
                None => self.cluster_messages(),
                Some(Err(RecvError::Lagged(_))) => self.session.end_with_gap(&ChainEvent::Replaced),
                Some(Ok(event)) if self.session.has_gap(&event) => {
                    self.session.end_with_gap(&event)
                }
                Some(Ok(event)) => self.messages(&event),
                Some(Err(RecvError::Closed)) => return None,
            };
            if !messages.is_empty() {
                return Some(messages);
            }
        }
    }

    fn messages(&self, event: &ChainEvent) -> Vec<Vec<u8>> {
        let subscriptions = self.session.subscriptions();
        let messages = subscriptions.iter();
        messages
            .flat_map(|subscription| subscription.messages(event, &self.context))
            .collect()
    }

    fn cluster_messages(&mut self) -> Vec<Vec<u8>> {
        let subscriptions = self.session.subscriptions();
        // A new subscription first gets the current state.
        if !Arc::ptr_eq(&self.informed, &subscriptions) {
            self.informed = subscriptions;
            self.states.resend();
        }
        if !self.session.wants_cluster() {
            return Vec::new();
        }
        self.context.cluster.update(|| status_json(&self.context));
        let state = self.states.take();
        state.map_or_else(Vec::new, |state| self.session.cluster_messages(&state))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::server::Tokio;
    use praline_chain::{spec::Hardfork, testing::spec};
    use praline_replica::testing::TestCluster;

    fn rpc() -> (TestCluster, EmbeddedRpc) {
        let cluster = TestCluster::new(&spec(Hardfork::LATEST), 3000);
        let rpc = EmbeddedRpc::new(
            Arc::new(cluster.node(1).clone()),
            Sender::new(16),
            Arc::new(Tokio::default()),
            RpcSettings::default(),
            None,
        );
        (cluster, rpc)
    }

    #[tokio::test]
    async fn a_program_calls_methods_without_a_socket() {
        let (_cluster, rpc) = rpc();
        let batch = br#"[{"id":1,"method":"evm_mine"},{"id":2,"method":"eth_blockNumber"}]"#;
        let response = rpc.answer(batch).await.unwrap();
        assert_eq!(
            String::from_utf8(response).unwrap(),
            r#"[{"jsonrpc":"2.0","id":1,"result":"0x0"},{"jsonrpc":"2.0","id":2,"result":"0x1"}]"#
        );
        let notification = br#"{"jsonrpc":"2.0","method":"evm_mine"}"#;
        assert_eq!(rpc.answer(notification).await, None);
    }

    #[tokio::test]
    async fn a_subscription_ends_when_events_are_lost() {
        let (_cluster, rpc) = rpc();
        let mut notifications = rpc.notifications();
        let subscribe = br#"{"id":1,"method":"eth_subscribe","params":["newHeads"]}"#;
        let response = rpc.answer(subscribe).await.unwrap();
        let response: serde_json::Value = serde_json::from_slice(&response).unwrap();
        let events = rpc.endpoint.context().events.clone();
        events.send(ChainEvent::Replaced);
        let messages = notifications.next().await.unwrap();
        let message: serde_json::Value = serde_json::from_slice(&messages[0]).unwrap();
        assert_eq!(message["params"]["subscription"], response["result"]);
        assert_eq!(message["params"]["result"], serde_json::Value::Null);
        assert!(!rpc.session.is_subscribed());
    }

    #[tokio::test]
    async fn a_program_subscribes_without_a_socket() {
        let (_cluster, rpc) = rpc();
        let mut notifications = rpc.notifications();
        let subscribe = br#"{"id":1,"method":"eth_subscribe","params":["cluster"]}"#;
        let response = rpc.answer(subscribe).await.unwrap();
        let response: serde_json::Value = serde_json::from_slice(&response).unwrap();
        let messages = notifications.next().await.unwrap();
        let message: serde_json::Value = serde_json::from_slice(&messages[0]).unwrap();
        assert_eq!(message["params"]["subscription"], response["result"]);
        assert!(
            message["params"]["result"]["members"].is_array(),
            "{message}"
        );
    }

    #[tokio::test]
    async fn a_second_subscription_gets_the_state_of_a_quiet_cluster() {
        let (_cluster, rpc) = rpc();
        let mut notifications = rpc.notifications();
        for count in 1..=2 {
            let subscribe = br#"{"id":1,"method":"eth_subscribe","params":["cluster"]}"#;
            rpc.answer(subscribe).await.unwrap();
            assert_eq!(notifications.next().await.unwrap().len(), count);
        }
    }
}
