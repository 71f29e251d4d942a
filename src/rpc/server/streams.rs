//! Carries a client's connection to another member, in messages between the two.
//!
//! *Invariants.* A stream has one part on its way in each direction, so a slow reader holds up the writer. It ends at both
//! members when one of them closes it, or stops responding.

use crate::context::peers::{Message, Opening, StreamPart, ask};
use alloy::primitives::Bytes;
use parking_lot::Mutex;
use praline_replica::peers::Peers;
use praline_types::MemberId;
use std::{collections::HashMap, sync::Arc, time::Duration};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, WriteHalf},
    sync::Mutex as AsyncMutex,
    time::{sleep, timeout},
};

/// The size of a part, and of the buffer in each direction.
const PART_BYTES: usize = 256 << 10;
/// The time between two checks that the other member has the stream, and the limit of a check.
const CHECK_PERIOD: Duration = Duration::from_millis(500);
const CHECK_LIMIT: Duration = Duration::from_secs(2);

/// The streams of a server, by id.
#[derive(Debug)]
pub(super) struct Streams {
    open: Mutex<HashMap<u128, Arc<AsyncMutex<WriteHalf<DuplexStream>>>>>,
    /// The time for which a part may stay unread.
    limit: Duration,
}

impl Streams {
    pub(super) fn new(limit: Duration) -> Arc<Self> {
        Arc::new(Self {
            open: Mutex::default(),
            limit,
        })
    }

    /// Returns this member's end of a stream. The member that has the client gives the opening.
    pub(super) fn connect(
        self: &Arc<Self>,
        peers: &Peers,
        member: MemberId,
        id: u128,
        opening: Option<Opening>,
    ) -> DuplexStream {
        let (near, far) = tokio::io::duplex(PART_BYTES);
        let (mut reader, writer) = tokio::io::split(far);
        self.open
            .lock()
            .insert(id, Arc::new(AsyncMutex::new(writer)));
        let (streams, peers) = (Arc::clone(self), peers.clone());
        tokio::spawn(async move {
            let send = async |opening, bytes: Bytes, is_last, limit| {
                let part = Message::Stream(StreamPart {
                    id,
                    opening,
                    bytes,
                    is_last,
                });
                ask(&peers, member, &part, limit).await == Some(true)
            };
            let mut opening = opening;
            let sending = async {
                loop {
                    let mut bytes = Vec::with_capacity(PART_BYTES);
                    let is_last = reader.read_buf(&mut bytes).await.unwrap_or(0) == 0;
                    if !send(opening.take(), bytes.into(), is_last, streams.limit).await || is_last
                    {
                        return;
                    }
                }
            };
            let checking = async {
                sleep(CHECK_PERIOD).await;
                while send(None, Bytes::new(), false, CHECK_LIMIT).await {
                    sleep(CHECK_PERIOD).await;
                }
            };
            tokio::select! {
                () = sending => {}
                () = checking => {}
            }
            streams.open.lock().remove(&id);
        });
        near
    }

    /// Takes a part from the other member, and returns whether its stream is open.
    pub(super) async fn receive(&self, part: StreamPart) -> bool {
        let Some(writer) = self.open.lock().get(&part.id).cloned() else {
            return false;
        };
        if part.bytes.is_empty() && !part.is_last {
            return true;
        }
        let writing = async {
            let mut writer = writer.lock().await;
            writer.write_all(&part.bytes).await?;
            if part.is_last {
                writer.shutdown().await
            } else {
                Ok(())
            }
        };
        matches!(timeout(self.limit, writing).await, Ok(Ok(())))
    }
}
