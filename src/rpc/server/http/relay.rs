//! Passes a request for a branch or a chaos URL to the member that has it. That member serves the client's own bytes, so
//! calls, WebSockets, the page and injected faults work as they do there.

use super::{
    backup::ResponseBody,
    call::IDEMPOTENCY_KEY,
    page, pool,
    response::{JSON, crowded, plain},
    route::{RouteError, Target},
};
use crate::{
    context::{
        host::random,
        peers::{Name, Opening},
    },
    endpoint::relay::{owner, silent},
    protocol::{error::RpcError, response::Reply},
    server::{
        fence::Fence,
        shared::{Link, Shared, stopped},
    },
};
use http_body_util::Either;
use hyper::{
    Method, Request, Response, StatusCode, body::Incoming, client::conn::http1, upgrade::OnUpgrade,
};
use hyper_util::rt::TokioIo;
use praline_replica::peers::{Peer, Peers};
use std::sync::Arc;

/// Returns the member that has the URL of a request, unless that is this node, or none.
pub(super) async fn member_for(
    request: &Request<Incoming>,
    peers: &Peers,
    shared: &Shared,
) -> Result<Option<Peer>, RouteError> {
    let (path, target) = (
        request.uri().path(),
        Target::of(request.uri().path(), shared),
    );
    let first = |path: &str| path.split('/').next().unwrap_or_default().to_owned();
    let name = match target {
        Target::Branch(path) => Name::Branch(first(path)),
        Target::Chaos(path) => Name::Chaos(first(path)),
        Target::Instance(name) | Target::Command(name, _) => Name::Branch(name.to_owned()),
        Target::Lease(path) => match pool::released(path) {
            Some(name) => Name::Branch(name),
            None => return Ok(None),
        },
        Target::Main | Target::Unknown => return Ok(None),
    };
    if request.method() == Method::OPTIONS || page::asset(path).is_some() || shared.urls.has(&name)
    {
        return Ok(None);
    }
    if let Some(peer) = owner(peers, name.clone()).await {
        return Ok(Some(peer));
    }
    if let Some(isolation) = peers.isolation().filter(|isolation| isolation.is_partition) {
        return Err(RouteError {
            status: StatusCode::SERVICE_UNAVAILABLE,
            message: isolation.reason,
        });
    }
    let (kind, name, silent) = match (name, target, silent(peers)) {
        (Name::Branch(name), Target::Branch(_), Some(silent)) => ("branch", name, silent),
        (Name::Chaos(name), _, Some(silent)) => ("chaos URL", name, silent),
        _ => return Ok(None),
    };
    let message = format!(
        "this node has no {kind} `{name:.80}`, and no member that responds has it. It ends with the member that made it, and these do not respond: {silent}"
    );
    Err(RouteError {
        status: StatusCode::NOT_FOUND,
        message,
    })
}

/// Returns that member's response.
pub(super) async fn respond(
    mut request: Request<Incoming>,
    (peers, peer): (&Peers, Peer),
    opening: Opening,
    shared: &Shared,
    link: &Arc<Link>,
) -> Response<ResponseBody> {
    if !link.slot.activate() {
        return crowded().map(Either::Left);
    }
    let node = &shared.main().node;
    let may_double =
        request.method() == Method::POST && !request.headers().contains_key(IDEMPOTENCY_KEY);
    let upgraded = hyper::upgrade::on(&mut request);
    let exchange = async {
        let id = u128::from_be_bytes(random(&*node.host).ok()?);
        let stream = shared.streams.connect(peers, peer.id, id, Some(opening));
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.ok()?;
        let fence = request.extensions_mut().remove::<Fence>();
        tokio::spawn(async move {
            match fence {
                Some(fence) => drop(fence.guard(connection.with_upgrades()).await),
                None => drop(connection.with_upgrades().await),
            }
        });
        sender.send_request(request).await.ok()
    };
    let Some(mut response) = exchange.await else {
        link.slot.park();
        let message = format!(
            "{} has this URL, and has stopped responding; the URL ends with it",
            peer.name
        );
        // web3.py repeats a cheat after any status of failure, and the member may only be frozen.
        if may_double {
            let error = RpcError::uncertain(format!("{message}, and the call may have happened"));
            let reply = Reply::to_call("null", Err(error).into());
            return plain(StatusCode::OK, reply.into_text().into(), Some(JSON)).map(Either::Left);
        }
        return Response::from(RouteError {
            status: StatusCode::BAD_GATEWAY,
            message,
        })
        .map(Either::Left);
    };
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let (ends, link, mut stop) = (
            [upgraded, hyper::upgrade::on(&mut response)],
            Arc::clone(link),
            shared.stop.clone(),
        );
        tokio::spawn(async move {
            link.slot.park_as(true);
            tokio::select! {
                _ = join(ends) => {}
                () = link.slot.evicted() => {}
                () = stopped(&mut stop) => {}
            }
        });
    } else {
        link.slot.park();
    }
    response.map(|body| Either::Right(Either::Right(body)))
}

/// Copies between two upgraded connections, until one of them ends.
async fn join([client, member]: [OnUpgrade; 2]) -> Option<()> {
    let (mut from_client, mut to_client) = tokio::io::split(TokioIo::new(client.await.ok()?));
    let (mut from_member, mut to_member) = tokio::io::split(TokioIo::new(member.await.ok()?));
    tokio::select! {
        _ = tokio::io::copy(&mut from_client, &mut to_member) => Some(()),
        _ = tokio::io::copy(&mut from_member, &mut to_client) => Some(()),
    }
}
