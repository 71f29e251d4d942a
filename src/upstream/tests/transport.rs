//! Redirects and compression.

use super::*;
use std::io::Write as _;

/// Starts a server that gives one response to each request, and returns its address with the heads of the requests.
async fn fixed(head: String, body: Vec<u8>) -> (String, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let seen: Arc<Mutex<Vec<String>>> = Arc::default();
    let requests = Arc::clone(&seen);
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = Vec::new();
            while !request.ends_with(b"]}") {
                request.push(stream.read_u8().await.unwrap());
            }
            requests
                .lock()
                .unwrap()
                .push(String::from_utf8(request).unwrap());
            let length = body.len();
            let head =
                format!("HTTP/1.1 {head}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n");
            stream
                .write_all(&[head.as_bytes(), &body].concat())
                .await
                .unwrap();
        }
    });
    (url, seen)
}

#[tokio::test]
async fn a_redirect_is_followed_without_the_keys_and_gzip_is_read() {
    for status in [301, 302, 307, 308] {
        let head = "200 x\r\ncontent-encoding: gzip".to_owned();
        let (second, after) = fixed(head, gzip(br#"{"id":0,"result":"0x1"}"#)).await;
        let (first, before) = fixed(
            format!("{status} x\r\nlocation: {second}/moved"),
            Vec::new(),
        )
        .await;
        let url = format!("{}/canary", first.replace("//", "//me:password@"));
        let options = Options {
            headers: vec!["X-Key: canary".to_owned()],
            ..Options::default()
        };
        let client = Client::new(vec![url.parse().unwrap()], options);
        assert_eq!(read(&client, 1).await.unwrap(), [1]);
        let (before, after) = (
            before.lock().unwrap().concat(),
            after.lock().unwrap().concat(),
        );
        assert!(
            before.contains("x-key: canary") && before.contains("authorization"),
            "{before}"
        );
        assert!(after.starts_with("POST /moved"), "{after}");
        assert!(
            !after.contains("canary") && !after.contains("authorization"),
            "{after}"
        );
    }
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(bytes).unwrap();
    gzip.finish().unwrap()
}

#[tokio::test]
async fn all_members_of_gzip_are_read_up_to_the_limit() {
    let two = [gzip(br#"{"id":0,"res"#), gzip(br#"ult":"0x1"}"#)].concat();
    for (body, failure) in [
        (two.clone(), None),
        (two[..two.len() - 3].to_vec(), Some("not valid gzip")),
        (
            gzip(&vec![b' '; 1 << 20]).repeat(65),
            Some("narrow the request"),
        ),
    ] {
        let (url, seen) = fixed("200 x\r\ncontent-encoding: gzip".to_owned(), body).await;
        let options = Options {
            retries: 0,
            ..Options::default()
        };
        let client = Client::new(vec![url.parse().unwrap()], options);
        match (read(&client, 1).await, failure) {
            (Err(error), Some(words)) => assert!(error.to_string().contains(words), "{error}"),
            (values, failure) => assert_eq!((values, failure), (Ok(vec![1]), None)),
        }
        assert!(seen.lock().unwrap()[0].contains("accept-encoding: gzip"));
    }
}
