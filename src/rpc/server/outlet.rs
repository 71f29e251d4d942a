//! Sends the messages of subscriptions, in the same way to a WebSocket and to the socket file.

use super::{
    super::{answers::Reply, context::Context, session::Session},
    events::{Events, Unread},
};
use praline_replica::api::ChainEvent;
use tokio::sync::broadcast::error::RecvError;

/// The sending side of a connection.
pub(super) trait Outlet: Send {
    /// Sends a message, and takes events meanwhile.
    fn send_reply(
        &mut self,
        events: &mut Events,
        reply: Reply,
    ) -> impl Future<Output = Result<(), Unread>> + Send;
}

/// The reason why a connection cannot continue its subscriptions.
#[derive(Debug)]
pub(super) enum Interrupted {
    /// The client does not read, or has left.
    Unread,
    /// Unread messages take all memory for events.
    Busy,
    /// The node has skipped events.
    Skipped,
    /// The client is too far behind.
    Lagged,
    /// The node is stopping.
    Stopping,
}

/// Sends the messages of all subscriptions for an event.
pub(super) async fn notify(
    to: &mut impl Outlet,
    (context, session): (&Context, &Session),
    events: &mut Events,
    event: Result<ChainEvent, RecvError>,
) -> Result<(), Interrupted> {
    match event {
        Err(RecvError::Closed) => Err(Interrupted::Stopping),
        _ if !session.is_subscribed() => Ok(()),
        // A subscription must not have a gap. After a disconnect, the client can read the state again.
        Ok(ChainEvent::Replaced) => Err(Interrupted::Skipped),
        Err(RecvError::Lagged(_)) => Err(Interrupted::Lagged),
        Ok(event) => {
            for subscription in session.subscriptions().iter() {
                for message in subscription.messages(&event, context) {
                    send(to, events, message).await?;
                }
                // Matching a block with many logs takes time, even without a result.
                tokio::task::yield_now().await;
            }
            Ok(())
        }
    }
}

/// Sends JSON messages of the server.
pub(super) async fn send_all(
    to: &mut impl Outlet,
    events: &mut Events,
    messages: Vec<Vec<u8>>,
) -> Result<(), Interrupted> {
    for message in messages {
        send(to, events, message).await?;
    }
    Ok(())
}

async fn send(to: &mut impl Outlet, events: &mut Events, text: Vec<u8>) -> Result<(), Interrupted> {
    let reply = events.counted(text).map_err(|Unread| Interrupted::Busy)?;
    let sent = to.send_reply(events, reply).await;
    sent.map_err(|Unread| Interrupted::Unread)
}
