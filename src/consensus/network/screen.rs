//! Keeps Raft's messages from the members whose version is too old.
//!
//! Refusing only newer writes would not be safe, because such a member silently drops parts of
//! entries and snapshots. To the others, a refused member is like one behind a partition.
//!
//! *Invariant.* A member gets no message of Raft before it has reported its version.

use super::{
    message::{OLDEST_PROTOCOL, Probe, Request, decode},
    peers::{MessageKind, PeerError, PeerService, Transport},
};
use crate::start::waiting::Waiting;
use alloy::primitives::Bytes;
use futures::future::BoxFuture;
use openraft::AsyncRuntime;
use parking_lot::Mutex;
use praline_types::{Member, MemberId};
use std::{collections::BTreeMap, sync::Arc};

/// Returns a transport that refuses outdated members. `members` provides their names.
pub fn screened<RT: AsyncRuntime>(
    inner: Arc<dyn Transport>,
    members: BTreeMap<MemberId, Member>,
) -> Arc<dyn Transport> {
    Arc::new(Screened(Arc::new(Screen::new::<RT>(inner, members))))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Admitted,
    Outdated,
}

struct Screen {
    inner: Arc<dyn Transport>,
    members: BTreeMap<MemberId, Member>,
    probe: fn(&dyn Transport, MemberId) -> BoxFuture<'_, Option<Probe>>,
    verdicts: Mutex<BTreeMap<MemberId, Verdict>>,
}

impl Screen {
    fn new<RT: AsyncRuntime>(
        inner: Arc<dyn Transport>,
        members: BTreeMap<MemberId, Member>,
    ) -> Self {
        Self {
            inner,
            members,
            probe: |transport, id| Box::pin(Probe::request::<RT>(transport, id)),
            verdicts: Mutex::default(),
        }
    }

    /// Returns whether a message of Raft needs no further check.
    fn lets_pass(&self, id: MemberId, request: &[u8]) -> bool {
        let is_admitted = self.verdicts.lock().get(&id) == Some(&Verdict::Admitted);
        is_admitted || matches!(decode(request), Ok(Request::Status))
    }

    /// Asks a member for its version; `None` if it does not respond. An outdated member is asked
    /// for each message, so that its upgrade is noticed.
    async fn judge(&self, id: MemberId) -> Option<Verdict> {
        let probe = (self.probe)(&*self.inner, id).await?;
        let verdict = if probe.details.protocol >= OLDEST_PROTOCOL {
            Verdict::Admitted
        } else {
            Verdict::Outdated
        };
        let earlier = self.verdicts.lock().insert(id, verdict);
        if verdict == Verdict::Outdated && earlier != Some(verdict) {
            let outdated = vec![self.name(id)];
            tracing::warn!("{}", Waiting::Upgrade { outdated });
        }
        Some(verdict)
    }

    fn name(&self, id: MemberId) -> String {
        let member = self.members.get(&id);
        member.map_or_else(|| format!("member {id}"), |member| member.name.clone())
    }
}

fn is_of_raft(kind: MessageKind) -> bool {
    matches!(kind, MessageKind::Consensus | MessageKind::Bulk)
}

struct Screened(Arc<Screen>);

impl Transport for Screened {
    fn send(
        &self,
        to: MemberId,
        kind: MessageKind,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        if !is_of_raft(kind) || self.0.lets_pass(to, &request) {
            return self.0.inner.send(to, kind, request);
        }
        let screen = Arc::clone(&self.0);
        Box::pin(async move {
            if screen.judge(to).await != Some(Verdict::Admitted) {
                return Err(PeerError::Unreachable(to));
            }
            screen.inner.send(to, kind, request).await
        })
    }

    fn reachable(&self, id: MemberId) -> bool {
        self.0.inner.reachable(id)
    }

    fn is_stopped(&self, id: MemberId) -> bool {
        self.0.inner.is_stopped(id)
    }

    fn outdated(&self) -> Vec<String> {
        let verdicts = self.0.verdicts.lock().clone();
        (verdicts.into_iter())
            .filter(|(id, verdict)| *verdict == Verdict::Outdated && self.reachable(*id))
            .map(|(id, _)| self.0.name(id))
            .collect()
    }

    fn serve(&self, kind: MessageKind, service: Option<Arc<dyn PeerService>>) {
        let service = match service {
            Some(inner) if is_of_raft(kind) => {
                let screen = Arc::clone(&self.0);
                Some(Arc::new(ScreenedService { screen, inner }) as Arc<dyn PeerService>)
            }
            other => other,
        };
        self.0.inner.serve(kind, service);
    }

    fn connect_members(&self, members: &BTreeMap<MemberId, Member>) {
        self.0.inner.connect_members(members);
    }
}

struct ScreenedService {
    screen: Arc<Screen>,
    inner: Arc<dyn PeerService>,
}

impl PeerService for ScreenedService {
    fn handle(&self, from: MemberId, request: Bytes) -> BoxFuture<'static, Bytes> {
        if self.screen.lets_pass(from, &request) {
            return self.inner.handle(from, request);
        }
        let screen = Arc::clone(&self.screen);
        let inner = Arc::clone(&self.inner);
        Box::pin(async move {
            // A member that this one cannot reach is served, because old entries are still read.
            if screen.judge(from).await == Some(Verdict::Outdated) {
                return Bytes::new();
            }
            inner.handle(from, request).await
        })
    }
}

#[cfg(test)]
mod tests;
