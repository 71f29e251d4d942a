//! Tests that programs are not taken for web pages, and that each refusal can be seen and mended.

use crate::harness::{Program, free_ports, raw_request, run, single};
use std::fs;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
};

const CALL: &str = r#"{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}"#;
const BROWSER: &str = "User-Agent: Mozilla/5.0\r\n";
const UPGRADE: &str = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\
                       Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";

async fn output_of(program: Program) -> String {
    program.signal("TERM");
    let ended = program.ended().await;
    ended.stdout + &ended.stderr
}

#[tokio::test]
async fn a_node_a_gateway_and_a_relay_admit_the_same_programs() {
    let gateway = free_ports(1);
    let flags = ["--allowed-hosts=*", &format!("--gateway={gateway}")];
    let (_program, _dir, port) = single(&flags, &[]).await;
    let port = port.parse().unwrap();
    for (origin, agent, may_call, may_open) in [
        ("localhost", "", true, true),
        ("frame", BROWSER, true, true),
        ("http://chain:8545", "", false, true),
        ("http://chain:8545", BROWSER, false, false),
        ("http://localhost:5173", BROWSER, true, true),
        ("https://evil.example", "", false, false),
        ("null", "", false, false),
    ] {
        let headers = format!("Host: chain:8545\r\nOrigin: {origin}\r\n{agent}");
        let status = |is_admitted, success| if is_admitted { success } else { 403 };
        for port in [port, gateway] {
            let called = raw_request(port, "POST /", &headers, CALL).await;
            assert_eq!(called.status, status(may_call, 200), "{headers}");
            let opened = raw_request(port, "GET /", &format!("{headers}{UPGRADE}"), "").await;
            assert_eq!(opened.status, status(may_open, 101), "{headers}");
        }

        let relayed = format!("{headers}Sec-Praline-Relay: 127.0.0.1\r\n");
        for (kind, is_admitted) in [("http", may_call), ("socket", may_open)] {
            let asked = raw_request(port, &format!("GET /?admit={kind}"), &relayed, "").await;
            assert_eq!(asked.status, status(is_admitted, 200), "{kind}: {headers}");
            let is_program = is_admitted && !origin.ends_with(":5173");
            assert_eq!(asked.body == "local", is_program, "{kind}: {headers}");
        }
        // A page can choose its query and its agent.
        let posed = raw_request(port, "POST /?admit=socket", &relayed, CALL).await;
        assert_eq!(posed.status, status(may_call, 200), "{headers}");
    }
}

#[tokio::test]
async fn only_the_node_s_page_and_marked_requests_stay_out_of_the_terminal() {
    let (program, _dir, port) = single(&[], &[]).await;
    let own = "Origin: http://localhost\r\n";
    let cases = [
        ("eth_getBalance", own.to_owned(), true),
        ("eth_getCode", format!("{own}{BROWSER}"), false),
        ("eth_getProof", "Sec-Praline-Quiet: 1\r\n".to_owned(), false),
    ];
    for (method, headers, _) in &cases {
        let call = CALL.replace("eth_chainId", method);
        let failed = raw_request(port.parse().unwrap(), "POST /", headers, &call).await;
        assert!(failed.body.contains("-32602"), "{failed:?}");
    }
    let output = output_of(program).await;
    for (method, _, is_printed) in cases {
        assert_eq!(output.contains(method), is_printed, "{method}: {output}");
    }
}

#[tokio::test]
async fn the_terminal_hides_the_reason_of_a_failed_reset_only_with_a_url() {
    for (forking, is_hidden) in [
        (r#"{"blockNumber":5}"#, false),
        (r#"{"jsonRpcUrl":"a-key"}"#, true),
    ] {
        let (program, _dir, port) = single(&[], &[]).await;
        let call =
            format!(r#"{{"id":1,"method":"anvil_reset","params":[{{"forking":{forking}}}]}}"#);
        let failed = raw_request(port.parse().unwrap(), "POST /", "", &call).await;
        assert!(failed.body.contains("\"error\""), "{failed:?}");
        let output = output_of(program).await;
        assert_eq!(output.contains("hidden, because"), is_hidden, "{output}");
        assert_eq!(output.contains("--fork-url"), !is_hidden, "{output}");
        assert!(!output.contains("a-key"), "{output}");
    }
}

#[tokio::test]
async fn the_terminal_names_each_refusal_once_with_a_flag_that_mends_it() {
    let refused = [
        (
            "Host: tunnel.example:443\r\n",
            "--allowed-hosts",
            "tunnel.example",
        ),
        (
            "Origin: https://app.example\r\n",
            "--allow-origin",
            "https://app.example",
        ),
    ];
    for like in [&[][..], &["--like=anvil"]] {
        let (program, _dir, port) = single(like, &[]).await;
        for (headers, ..) in [refused, refused].concat() {
            let response = raw_request(port.parse().unwrap(), "POST /", headers, CALL).await;
            assert_eq!(response.status, 403, "{headers}");
        }
        let output = output_of(program).await;
        for (_, flag, value) in refused {
            let advice = format!("`{flag} {value}`");
            let lines = Vec::from_iter(output.lines().filter(|line| line.contains(&advice)));
            assert!(
                matches!(lines[..], [line] if line.starts_with("Warning: refused ")),
                "{output}"
            );
        }
    }
    for (headers, flag, value) in refused {
        let (_program, _dir, port) = single(&[flag, value], &[]).await;
        let response = raw_request(port.parse().unwrap(), "POST /", headers, CALL).await;
        assert_eq!(response.status, 200, "{headers}");
    }
}

#[tokio::test]
async fn a_value_that_can_never_match_stops_the_start() {
    let dir = tempfile::tempdir().unwrap();
    for (key, value, form) in [
        (
            "allow_origin",
            "https://*.app.example",
            "`https://app.example`",
        ),
        (
            "allow_origin",
            "https://a.example,remix.example",
            "`https://remix.example`",
        ),
        ("allowed_hosts", ".tunnel.example", "`app.example`"),
        (
            "allowed_hosts",
            "a.example,*.tunnel.example",
            "`app.example`",
        ),
        ("allowed_hosts", "a.example b.example", "`app.example`"),
    ] {
        fs::write(
            dir.path().join("a.toml"),
            format!("[server]\n{key} = '{value}'"),
        )
        .unwrap();
        let flag = format!("--{}", key.replace('_', "-"));
        for (arguments, place) in [([&*flag, value], &*flag), (["--config", "a.toml"], key)] {
            let ended = run(dir.path(), arguments.into_iter().chain(["--port=0"])).await;
            let is_explained = ended.stderr.contains(place) && ended.stderr.contains(form);
            assert!(!ended.status.success() && is_explained, "{ended:?}");
        }
    }
}

#[tokio::test]
async fn a_server_s_error_stays_text_in_a_command() {
    let dir = tempfile::tempdir().unwrap();
    let message = r"a\nError: forged\u001b[8m";
    let error = format!(r#"{{"jsonrpc":"2.0","id":0,"error":{{"code":1,"message":"{message}"}}}}"#);
    for status in ["200 OK", "403 Forbidden"] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("--url=http://{}", listener.local_addr().unwrap());
        let response = format!(
            "HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{error}",
            error.len()
        );
        let server = tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                drop(stream.read(&mut [0; 4096]).await);
                drop(stream.write_all(response.as_bytes()).await);
                drop(stream.read_to_end(&mut Vec::new()).await);
            }
        });
        for command in [
            "token list",
            "chain list",
            "status",
            "member list",
            "baseline show",
        ] {
            let ended = run(dir.path(), command.split(' ').chain([&*url])).await;
            let output = ended.stdout + &ended.stderr;
            assert!(output.contains("forged"), "{command}: {output}");
            let is_obeyed = output.contains('\u{1b}') || output.contains("\nError: forged");
            assert!(!is_obeyed, "{command}: {output:?}");
        }
        server.abort();
    }
}
