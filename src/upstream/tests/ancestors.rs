//! The hashes of ancestors are read by number, and still belong to the fork's block.

use super::*;
use praline_chain::facts::Facts;
use std::sync::atomic::AtomicUsize;

const RIGHT: B256 = B256::repeat_byte(1);
const WRONG: B256 = B256::repeat_byte(2);

/// Starts a server that is on another chain at the calls with these numbers.
async fn switching(others: std::ops::Range<usize>) -> Client {
    let count = AtomicUsize::new(0);
    let script = move |_, request: &Value| {
        let response = |call: &Value| {
            let hash = match call["params"][0].as_str() {
                _ if others.contains(&count.fetch_add(1, Ordering::Relaxed)) => WRONG,
                Some("0x11") => AT.hash,
                _ => RIGHT,
            };
            json!({"id": call["id"], "result": {"hash": hash}})
        };
        (200, respond(request, response))
    };
    server(Arc::new(script)).await.0
}

async fn ancestor(client: &Client) -> Result<B256, UpstreamError> {
    let facts = client.facts(AT, vec![FactKey::BlockHash(11)]).await?;
    Ok(facts.block_hashes[0].1)
}

#[tokio::test]
async fn an_ancestor_of_another_chain_is_refused() {
    assert_eq!(ancestor(&switching(0..0).await).await.unwrap(), RIGHT);
    for others in [0..3, 1..3, 0..2] {
        let error = ancestor(&switching(others).await).await.unwrap_err();
        assert!(error.to_string().contains("another one there"), "{error}");
    }
}

#[tokio::test]
async fn a_cache_of_an_older_version_gives_its_slots_and_not_its_ancestors() {
    let dir = tempfile::tempdir().unwrap();
    let old = Facts {
        block: AT.hash,
        slots: vec![(Address::ZERO, U256::from(1), U256::from(5))],
        block_hashes: vec![(11, WRONG)],
        ..Facts::default()
    };
    let json = serde_json::to_string(&old).unwrap();
    let line = format!("{:08x} {json}\n", crc32fast::hash(json.as_bytes()));
    let path = dir.path().join(format!("{}.facts", AT.hash));
    std::fs::write(&path, line).unwrap();
    // The second run reads the hash that the first one has stored.
    for others in [0..0, 0..9] {
        let plain = switching(others).await;
        let options = Options {
            cache: CacheUse::OfAll(dir.path().to_owned()),
            ..plain.options.clone()
        };
        let client = Client::new(vec![plain.endpoints().unwrap()[0].url.clone()], options);
        assert_eq!(read(&client, 1).await.unwrap(), [5]);
        assert_eq!(ancestor(&client).await.unwrap(), RIGHT);
    }
    let stored = std::fs::read_to_string(path).unwrap();
    assert!(stored.contains("]],\"bound\":true,"), "{stored}");
}

#[tokio::test]
async fn a_forwarded_read_of_another_chain_is_refused() {
    // The first read takes three calls, and each later one two.
    let client = switching(3..5).await;
    let params = json!(["0xb", false]).to_string();
    let block = || client.call(AT, "eth_getBlockByNumber".to_owned(), params.clone());
    let right = json!({"hash": RIGHT}).to_string();
    assert_eq!(block().await.unwrap(), right);
    let error = block().await.unwrap_err().to_string();
    assert!(error.contains("after a reorganisation"), "{error}");
    assert_eq!(block().await.unwrap(), right);
}
