//! Implements connections over TCP, on tokio.

use super::{
    Net, NetConfig, NetEnvironment, NetError,
    executor::Executor,
    stream::{Connector, Stream, StreamWriter},
};
use futures::future::BoxFuture;
use praline_types::PublicKey;
use std::{
    io,
    net::SocketAddr,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};
use tokio::{
    io::AsyncWriteExt as _,
    net::{TcpListener, TcpStream, tcp::OwnedWriteHalf},
    runtime::Handle,
    time::sleep,
};

/// The pause after a failed `accept`, for example when file descriptors have run out.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// The size of a socket's send and receive buffers. It is capped because a heartbeat queues behind the buffered bytes,
/// and the kernel would allow megabytes. A peer that is 100 ms away still gets a few megabytes per second.
const SOCKET_BUFFER_BYTES: usize = 256 << 10;
/// The prefix of the address of a member that is reached through a relay, such as a browser tab.
pub const RELAY_PREFIX: &str = "relay://";
/// The first bytes of a connection to a relay; the key of the member follows.
pub const RELAY_MAGIC: [u8; 4] = *b"PRLR";

/// A bound port for peers, before it accepts connections.
#[derive(Debug)]
pub struct Listener {
    socket: TcpListener,
    local_address: SocketAddr,
}

impl Listener {
    /// Binds an address, `host:port`; port 0 means any free one.
    pub async fn bind(address: &str) -> Result<Self, NetError> {
        let fail = |source: io::Error| match source.kind() {
            io::ErrorKind::AddrInUse => NetError::InUse(address.to_owned()),
            _ => NetError::Address {
                address: address.to_owned(),
                source,
            },
        };
        let socket = TcpListener::bind(address).await.map_err(fail)?;
        let local_address = socket.local_addr().map_err(fail)?;
        Ok(Self {
            socket,
            local_address,
        })
    }

    /// Uses a socket that is already bound.
    pub fn from_std(socket: std::net::TcpListener) -> Result<Self, NetError> {
        let fail = |source| NetError::Address {
            address: "of the given socket".to_owned(),
            source,
        };
        socket.set_nonblocking(true).map_err(fail)?;
        let socket = TcpListener::from_std(socket).map_err(fail)?;
        let local_address = socket.local_addr().map_err(fail)?;
        Ok(Self {
            socket,
            local_address,
        })
    }

    /// Returns the address that it is bound to.
    pub fn local_address(&self) -> SocketAddr {
        self.local_address
    }

    /// Accepts connections until the network stops.
    async fn run(self, net: Net) {
        tokio::select! {
            () = net.shared.stopped() => {}
            () = self.accept(&net) => {}
        }
    }

    async fn accept(&self, net: &Net) {
        loop {
            match self.socket.accept().await {
                Ok((socket, address)) => match stream(socket) {
                    Ok(stream) => net.accept(stream, address.ip().to_string()),
                    Err(error) => tracing::debug!(%address, "connection lost: {error}"),
                },
                Err(error) => {
                    tracing::warn!("cannot accept a connection: {error}");
                    sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }
}

/// Starts accepting and dialling connections on the current runtime. Requests are refused until they have a
/// [service](praline_consensus::Transport::serve).
pub fn start(listener: Listener, config: NetConfig) -> Result<Net, NetError> {
    let runtime = Handle::current();
    let environment = NetEnvironment {
        executor: Arc::new(runtime.clone()),
        connector: Arc::new(TcpConnector),
    };
    let net = Net::new(config, environment)?;
    let task_guard = net.shared.task_guard();
    let accepting = listener.run(net.clone());
    runtime.spawn(async move {
        accepting.await;
        drop(task_guard);
    });
    Ok(net)
}

impl Executor for Handle {
    fn spawn(&self, task: BoxFuture<'static, ()>) {
        drop(Handle::spawn(self, task));
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        let _entered = self.enter();
        Box::pin(sleep(duration))
    }
}

/// Connects to the addresses of members, or to a relay that forwards to them.
#[derive(Debug)]
struct TcpConnector;

impl Connector for TcpConnector {
    fn connect(&self, key: PublicKey, address: &str) -> BoxFuture<'static, io::Result<Stream>> {
        let address = address.to_owned();
        Box::pin(async move {
            let Some(relay) = address.strip_prefix(RELAY_PREFIX) else {
                return stream(TcpStream::connect(&address).await?);
            };
            let mut socket = TcpStream::connect(relay).await?;
            socket
                .write_all(&[&RELAY_MAGIC[..], &key.0].concat())
                .await?;
            stream(socket)
        })
    }
}

/// Configures a connected socket and wraps it as a stream.
pub fn stream(socket: TcpStream) -> io::Result<Stream> {
    socket.set_nodelay(true)?;
    let options = socket2::SockRef::from(&socket);
    options.set_send_buffer_size(SOCKET_BUFFER_BYTES)?;
    options.set_recv_buffer_size(SOCKET_BUFFER_BYTES)?;
    let (reader, writer) = socket.into_split();
    Ok(Stream::new(reader, writer))
}

impl StreamWriter for OwnedWriteHalf {
    fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        OwnedWriteHalf::try_write(self, bytes)
    }

    fn poll_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.as_ref().poll_write_ready(context)
    }
}
