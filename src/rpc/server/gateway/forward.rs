//! Sends an HTTP request to one member after another, under one `Idempotency-Key`.

use super::{
    Connection, Gateway, Memory, bridge,
    retry::{PAUSE, Retry},
    wire::{self, Ticket},
};
use crate::{
    protocol::limits::Group,
    server::{
        http::{
            call::{IDEMPOTENCY_KEY, read_body},
            client,
            parts::Parts,
            response::{JSON, crowded, plain, text},
            sender::{Arrival, identify},
        },
        socket::websocket,
    },
};
use alloy::primitives::{B256, hex};
use futures::{
    StreamExt as _,
    stream::{self, BoxStream},
};
use http_body_util::{BodyExt as _, BodyStream, Either, StreamBody};
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode,
    body::{Bytes, Frame, Incoming},
    header::{self, HeaderName, HeaderValue},
};
use praline_types::Reservation;
use std::{io, sync::Arc, time::Duration};
use tokio::time::sleep;

/// A response of up to this size is read before it is passed on, so that it can be asked for again.
const BUFFERED_BYTES_MAX: usize = 32 << 20;
/// The pause between two searches for a branch whose member may be frozen.
const OWNER_PAUSE: Duration = Duration::from_millis(200);

/// The headers that describe one connection, and are therefore not passed on.
static OF_CONNECTION: [HeaderName; 6] = [
    header::CONNECTION,
    header::EXPECT,
    header::HOST,
    header::TE,
    header::TRANSFER_ENCODING,
    header::UPGRADE,
];

type Body = Either<Parts, StreamBody<BoxStream<'static, io::Result<Frame<Bytes>>>>>;

/// A client's request, as each member gets it.
#[derive(Debug)]
pub(super) struct Forwarded {
    pub(super) gateway: Arc<Gateway>,
    pub(super) group: Group,
    method: Method,
    path: String,
    headers: HeaderMap,
    body: Bytes,
}

/// The member that an attempt goes to.
#[derive(Clone, Copy, Debug)]
pub(super) struct Route {
    pub(super) cluster: B256,
    pub(super) member: usize,
    pub(super) ticket: Ticket,
}

/// Why a member has not served a request.
pub(super) enum Failure {
    /// The request has had no effect.
    Refused,
    /// The request may have an effect, but the member has stopped working on it.
    Interrupted,
    /// The request may have an effect, and the member may still be working on it.
    Disconnected,
    /// Another member may have the branch or the chaos URL.
    NotOwner,
}

enum Answer {
    Http(Response<Body>),
    Socket(Route, reqwest::Response),
}

pub(super) async fn respond(
    mut request: Request<Incoming>,
    gateway: &Arc<Gateway>,
    connection: &Arc<Connection>,
) -> Response<Body> {
    let Some(mut forwarded) = Forwarded::new(&request, gateway, connection) else {
        return text(
            StatusCode::BAD_REQUEST,
            "The gateway cannot forward this request.\n",
        )
        .map(Either::Left);
    };
    let upgraded = hyper::upgrade::on(&mut request);
    let (body, _room) = match read_body(
        request.into_body(),
        &forwarded.memory().requests,
        &gateway.limits,
    )
    .await
    {
        Ok(whole) => whole,
        Err(response) => return response.map(Either::Left),
    };
    if !connection.slot.activate() {
        return crowded().map(Either::Left);
    }

    forwarded.body = body.into();
    let answer = forwarded.until_answered().await;
    connection.slot.park();
    match answer {
        Ok(Answer::Http(response)) => response,
        Ok(Answer::Socket(route, accepted)) => {
            let mut response = plain(accepted.status(), Bytes::new(), None);
            response.headers_mut().clone_from(accepted.headers());
            forwarded.body = Bytes::new();
            tokio::spawn(bridge::serve(
                upgraded,
                Arc::clone(connection),
                forwarded,
                route,
                accepted,
            ));
            response.map(Either::Left)
        }
        Err(retry) => forwarded.outage(&retry).map(Either::Left),
    }
}

impl Forwarded {
    fn new(
        request: &Request<Incoming>,
        gateway: &Arc<Gateway>,
        connection: &Connection,
    ) -> Option<Self> {
        // A gateway behind another one, or behind itself, would mix up their notes.
        if request.headers().contains_key(wire::CLUSTER)
            || request.uri().query() == Some(wire::PROBE_QUERY)
        {
            return None;
        }

        let path = request.uri().path_and_query()?.as_str();
        let mut headers = request.headers().clone();
        headers.remove(wire::CLIENT_URL);
        if headers.contains_key(header::HOST) {
            headers.insert(
                wire::CLIENT_URL,
                client::server_url(&headers)?.parse().ok()?,
            );
        }
        for name in OF_CONNECTION
            .iter()
            .chain(&[header::CONTENT_LENGTH, wire::FIND_OWNER])
        {
            headers.remove(name);
        }
        if let Some(address) = connection.remote {
            headers.append("x-forwarded-for", address.to_string().parse().ok()?);
        }

        let is_socket = websocket::is_upgrade(request);
        if is_socket {
            headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
            headers.insert(header::UPGRADE, HeaderValue::from_static("websocket"));
        }
        if is_socket
            || headers
                .get(IDEMPOTENCY_KEY)
                .is_none_or(HeaderValue::is_empty)
        {
            let mut key = [0; 16];
            getrandom::fill(&mut key).ok()?;
            headers.insert(IDEMPOTENCY_KEY, hex::encode(key).parse().ok()?);
        }

        let arrival = Arrival {
            is_local: connection.remote.is_none(),
            is_socket,
            ..Arrival::default()
        };
        let sender = identify(&headers, arrival);

        // Without its slash, the path would become a part of the member's host name.
        path.starts_with('/').then(|| Self {
            gateway: Arc::clone(gateway),
            group: sender.group,
            method: request.method().clone(),
            path: path.to_owned(),
            headers,
            body: Bytes::new(),
        })
    }

    pub(super) fn memory(&self) -> &Memory {
        &self.gateway.memory[self.group as usize]
    }

    async fn until_answered(&self) -> Result<Answer, Retry> {
        let members = &self.gateway.members;
        let mut retry = Retry::default();
        let mut cluster = None;
        let mut finds_owner = true;
        loop {
            let had_ready = members.has_ready();
            let had_stalled = members.has_stalled();
            let mut is_owned = false;
            for member in members.candidates() {
                let earlier = std::mem::replace(&mut cluster, members.cluster());
                if earlier.is_some_and(|earlier| Some(earlier) != cluster)
                    && !retry.follow_new_cluster(&self.body, &self.gateway.limits)
                {
                    return Err(retry);
                }

                if members.is_lost(member, !is_owned) {
                    continue;
                }

                let last_repeated = retry.may_happen().then_some(0);
                let route = members.route(cluster.unwrap_or_default(), member, last_repeated);
                let given_up = async {
                    members.lost(member, !is_owned).await;
                    members.revoke(route, false).await;
                };
                let answer = tokio::select! {
                    biased;
                    answer = self.attempt(route, finds_owner) => answer,
                    () = given_up => Err(Failure::Interrupted),
                };
                match answer {
                    Ok(answer) => return Ok(answer),
                    Err(Failure::NotOwner) => is_owned = true,
                    Err(Failure::Refused) => retry.note_failure(false),
                    Err(Failure::Interrupted) => retry.note_failure(true),
                    Err(Failure::Disconnected) => {
                        members.revoke(route, true).await;
                        retry.note_failure(true);
                    }
                }
            }

            if is_owned && (had_stalled || members.has_stalled()) {
                sleep(OWNER_PAUSE).await;
                continue;
            }
            // If the gateway does not reach the owner, a member relays the request or explains.
            if is_owned && std::mem::take(&mut finds_owner) {
                continue;
            }
            retry.note_failure(false);
            if !had_ready {
                members.until_ready_or_outage().await;
            }
            if retry.is_over(members) {
                return Err(retry);
            }
            sleep(PAUSE).await;
        }
    }

    /// Returns the head of a member's response, unless another member should get the request.
    pub(super) async fn send(
        &self,
        route: Route,
        finds_owner: bool,
    ) -> Result<reqwest::Response, Failure> {
        let mut headers = self.headers.clone();
        headers.insert(
            wire::CLUSTER,
            hex::encode(route.cluster)
                .parse()
                .or(Err(Failure::Refused))?,
        );
        if finds_owner {
            headers.insert(wire::FIND_OWNER, 1.into());
        }

        let lease = self.gateway.members.attempts[route.member].lease();
        headers.insert(wire::LEASE, wire::to_header(&lease));
        headers.insert(wire::TICKET, wire::to_header(&route.ticket));

        let member = &self.gateway.members.all[route.member];
        let request = member
            .client
            .request(self.method.clone(), [&*member.origin, &self.path].concat());
        let response = match request
            .headers(headers)
            .body(self.body.clone())
            .send()
            .await
        {
            Ok(response) => response,
            Err(error) if error.is_connect() || error.is_builder() => return Err(Failure::Refused),
            Err(_) => return Err(Failure::Disconnected),
        };

        let is_probe = self.path.starts_with("/readyz");
        match response.status().as_u16() {
            _ if is_probe || response.headers().contains_key(wire::INJECTED) => Ok(response),
            421 => Err(Failure::NotOwner),
            503 if response.headers().contains_key(wire::MAY_HAPPEN) => Err(Failure::Interrupted),
            503 => Err(Failure::Refused),
            502 | 504 => Err(Failure::Disconnected),
            _ => Ok(response),
        }
    }

    async fn attempt(&self, route: Route, finds_owner: bool) -> Result<Answer, Failure> {
        let response = self.send(route, finds_owner).await?;
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            return Ok(Answer::Socket(route, response));
        }
        let (mut head, mut body) = Response::<reqwest::Body>::from(response).into_parts();
        for name in &OF_CONNECTION {
            head.headers.remove(name);
        }

        let mut buffered = Vec::new();
        let mut bytes = 0;
        while let Some(frame) = body.frame().await {
            let data = frame
                .or(Err(Failure::Interrupted))?
                .into_data()
                .unwrap_or_default();
            bytes += data.len();
            let memory = self.memory().http_responses.reserve(data.len());
            let has_room = memory.is_some() && bytes < BUFFERED_BYTES_MAX;
            buffered.push(Bytes::from_owner(Reserved {
                data,
                _memory: memory,
            }));
            if !has_room {
                let begun = stream::iter(buffered).map(|data| Ok(Frame::data(data)));
                let whole = begun.chain(self.rest(body, route)).boxed();
                return Ok(Answer::Http(Response::from_parts(
                    head,
                    Either::Right(StreamBody::new(whole)),
                )));
            }
        }
        Ok(Answer::Http(Response::from_parts(
            head,
            Either::Left(buffered.into_iter().collect()),
        )))
    }

    /// Streams the rest of a large body, which ends with an error if its member is lost.
    fn rest(
        &self,
        body: reqwest::Body,
        route: Route,
    ) -> BoxStream<'static, io::Result<Frame<Bytes>>> {
        let mut frames = BodyStream::new(body.map_err(io::Error::other));
        let mut lost = Box::pin(self.gateway.members.lost(route.member, false));
        stream::poll_fn(move |context| match frames.poll_next_unpin(context) {
            frame if frame.is_ready() => frame,
            _ => lost
                .as_mut()
                .poll(context)
                .map(|()| Some(Err(io::ErrorKind::TimedOut.into()))),
        })
        .boxed()
    }

    /// Returns the gateway's own response. It has no secret, so every page may read it.
    fn outage(&self, retry: &Retry) -> Response<Parts> {
        let errors = retry.errors(&self.body, &self.gateway);
        let mut response = if self.method == Method::POST && !errors.is_empty() {
            plain(StatusCode::OK, errors.into_text().into(), Some(JSON))
        } else {
            text(
                StatusCode::SERVICE_UNAVAILABLE,
                "The gateway reaches no member that can serve this request.\n",
            )
        };
        response.headers_mut().insert(
            header::ACCESS_CONTROL_ALLOW_ORIGIN,
            HeaderValue::from_static("*"),
        );
        response
    }
}

/// A part of a response, which is counted until the client has read it.
struct Reserved {
    data: Bytes,
    _memory: Option<Reservation>,
}

impl AsRef<[u8]> for Reserved {
    fn as_ref(&self) -> &[u8] {
        &self.data
    }
}
