//! Finds free ports for tests that run concurrently, also in several processes.
//!
//! The ports are divided into blocks. A process keeps the first port of its blocks bound, so that no other process
//! takes the port of a node while the node is being restarted.

use std::{
    net::TcpListener,
    sync::{Mutex, PoisonError},
};

/// The first port. The range ends below the system's ports for outgoing connections (from 32768 on Linux), which could
/// take a port before the node starts.
const FIRST: u16 = 12_000;
const BLOCK_PORTS: u16 = 500;
const BLOCKS: u16 = 40;

/// The blocks of this process.
struct Ports {
    claims: Vec<TcpListener>,
    next: u16,
    end: u16,
}

static PORTS: Mutex<Ports> = Mutex::new(Ports {
    claims: Vec::new(),
    next: 0,
    end: 0,
});

fn bind(port: u16) -> Option<TcpListener> {
    TcpListener::bind(("127.0.0.1", port)).ok()
}

impl Ports {
    /// Claims the first block that no process holds.
    fn claim_block(&mut self) {
        let mut starts = (0..BLOCKS).map(|block| FIRST + block * BLOCK_PORTS);
        let claimed = starts.find_map(|start| Some((start, bind(start)?)));
        let (start, claim) = claimed.expect("a free block of ports");
        self.claims.push(claim);
        self.next = start + 1;
        self.end = start + BLOCK_PORTS;
    }
}

/// Returns the first of `count` free ports in a row. No port is returned twice in this process.
pub(crate) fn free_ports(count: u16) -> u16 {
    let mut ports = PORTS.lock().unwrap_or_else(PoisonError::into_inner);
    loop {
        while ports.next + count <= ports.end {
            let first = ports.next;
            ports.next += count;
            if (first..first + count).all(|port| bind(port).is_some()) {
                return first;
            }
        }
        ports.claim_block();
    }
}
