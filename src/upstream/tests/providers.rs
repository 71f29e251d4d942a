//! Providers with limits, lags and error messages of their own.

use super::*;
use std::sync::atomic::AtomicU64;

/// Seeded numbers (`SplitMix64`).
pub(super) struct Dice(pub(super) AtomicU64);

impl Dice {
    pub(super) fn below(&self, bound: u64) -> u64 {
        let mut value = self.0.fetch_add(0x9e37_79b9_7f4a_7c15, Ordering::Relaxed);
        value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (value ^ (value >> 31)) % bound
    }

    pub(super) fn pick<T: Clone>(&self, list: &[T]) -> T {
        list[self.below(list.len() as u64) as usize].clone()
    }

    /// Draws an error, mostly with an unrecognized message.
    fn error(&self) -> Value {
        let code = self.pick(&[31, -32000, -32005, -32020, -32603, -32700, 429, 7]);
        let own = format!("oops {:x}", self.below(1 << 32));
        let message = self.pick(&[&own, &own, "rate limit", "block not found"]);
        json!({"code": code, "message": message})
    }
}

/// Refuses a whole request, in one of the forms that providers have.
fn refuse(form: u64, error: &Value, request: &Value) -> (u16, String) {
    let each = || slots(request, |_| Some(error.clone()));
    let first = json!([{"id": calls(request)[0]["id"], "error": error}]);
    match form {
        0 => (500, each()),
        1 => (200, each()),
        2 => (200, first.to_string()),
        3 => (200, json!({"id": null, "error": error}).to_string()),
        4 => (408, "<html>".to_owned()),
        5 => (429, String::new()),
        6 => (200, String::new()),
        _ => (200, slots(request, |_| None)[..20].to_owned()),
    }
}
const FORMS: u64 = 8;

/// Returns a client of the same server with more retries.
fn patient(client: &Client) -> Client {
    let options = Options {
        retries: 12,
        backoff: Duration::from_micros(50),
        ..client.options.clone()
    };
    Client::new(vec![client.endpoints().unwrap()[0].url.clone()], options)
}

#[tokio::test]
async fn each_read_is_right_behind_a_provider_that_is_drawn_at_random() {
    for seed in 0..60 {
        let dice = Dice(AtomicU64::new(seed << 32));
        let (batch, form) = (dice.pick(&[1, 3, 10, 50, 1000]), dice.below(FORMS));
        let (error, no_hashes) = (dice.error(), dice.below(4) == 0);
        let (outages, lags) = (dice.pick(&[0, 10, 25]), dice.pick(&[0, 6, 25]));
        let responses = dice.pick(&[15, 1000]);
        let (client, _) = server(Arc::new(move |_, request: &Value| {
            if calls(request).len() > batch {
                return refuse(form, &error, request);
            }
            if dice.below(100) < outages {
                return refuse(dice.below(FORMS), &dice.error(), request);
            }
            let count = AtomicU64::new(0);
            let response = |call: &Value| {
                let id = &call["id"];
                if no_hashes && call["params"][2].is_object() {
                    json!({"id": id, "error": {"code": -32700, "message": "cannot wrap an object"}})
                } else if count.fetch_add(1, Ordering::Relaxed) >= responses {
                    json!({"id": id, "error": error})
                } else if dice.below(100) < lags {
                    dice.pick(&[
                        json!({"id": id, "result": null}),
                        json!({"id": id, "error": dice.error()}),
                    ])
                } else {
                    serde_json::from_str(&slots(call, |_| None)).unwrap()
                }
            };
            (200, respond(request, response))
        }))
        .await;
        let client = patient(&client);
        for count in [53, 1, 120] {
            let values = read(&client, count).await;
            assert_eq!(values, Ok((1..=count).collect()), "seed {seed}");
        }
    }
}

/// Halving takes no pause and no attempt, whatever the form of the refusal is.
#[tokio::test]
async fn a_limit_of_three_calls_is_found_at_once() {
    for form in 0..FORMS {
        let (client, seen) = server(Arc::new(move |_, request: &Value| {
            if calls(request).len() > 3 {
                return refuse(
                    form,
                    &json!({"code": -32005, "message": "limit exceeded"}),
                    request,
                );
            }
            (200, slots(request, |_| None))
        }))
        .await;
        let options = Options {
            retries: 0,
            backoff: Duration::from_hours(1),
            ..client.options.clone()
        };
        let client = Client::new(vec![client.endpoints().unwrap()[0].url.clone()], options);
        assert_eq!(read(&client, 53).await.unwrap().len(), 53);
        // 53, 26, 13 and 6 calls, and then 18 batches.
        assert!(seen.lock().unwrap().len() <= 24, "form {form}");
    }
}

#[tokio::test]
async fn one_bad_response_does_not_keep_batches_small() {
    let (client, seen) = server(Arc::new(|number, request: &Value| match number {
        1 => (408, String::new()),
        _ => (200, slots(request, |_| None)),
    }))
    .await;
    for _ in 0..2 {
        read(&client, 53).await.unwrap();
    }
    let before = seen.lock().unwrap().len();
    read(&client, 100).await.unwrap();
    assert_eq!(seen.lock().unwrap().len(), before + 1);
}

async fn forward(client: &Client, method: &str, params: Value) -> Result<String, UpstreamError> {
    let call = crate::rpc::RpcCall::new(method, &params);
    let endpoint = client.endpoints().unwrap().remove(0);
    Ok(endpoint
        .forward(call, AT, &mut None)
        .await?
        .get()
        .to_owned())
}

#[tokio::test]
async fn an_error_keeps_its_data() {
    let (client, _) = server(Arc::new(|_, request: &Value| {
        let error = json!({"code": 3, "message": "execution reverted", "data": "0x1234"});
        (200, slots(request, |_| Some(error.clone())))
    }))
    .await;
    let wanted = UpstreamError::RefusedWithData {
        code: 3,
        message: "execution reverted".to_owned(),
        data: r#""0x1234""#.to_owned(),
    };
    assert_eq!(forward(&client, "eth_call", json!([])).await, Err(wanted));
}

#[tokio::test]
async fn a_wide_search_is_refused_in_any_form() {
    for form in 0..FORMS {
        let (client, seen) = server(Arc::new(move |_, request: &Value| {
            if request["params"][0]["toBlock"] == "0x11" {
                return refuse(form, &json!({"code": -32020, "message": "oops"}), request);
            }
            (200, json!({"id": 0, "result": []}).to_string())
        }))
        .await;
        let range = json!([{"fromBlock": "0x1", "toBlock": "0x11"}]);
        let error = forward(&client, "eth_getLogs", range).await.unwrap_err();
        assert!(error.refusal().is_some(), "form {form}: {error}");
        // Only after status 429 is the page repeated, before its first block is searched.
        assert_eq!(seen.lock().unwrap().len(), if form == 5 { 4 } else { 2 });
    }
}

#[tokio::test]
async fn a_forwarded_call_outlasts_a_lag_and_a_limit_with_an_unknown_message() {
    let (client, _) = server(Arc::new(|number, _: &Value| {
        let response = match number {
            1 => json!({"id": 0, "result": null}),
            2..=5 => json!({"id": 0, "error": {"code": 7, "message": "oops"}}),
            _ => json!({"id": 0, "result": "0x2"}),
        };
        (200, response.to_string())
    }))
    .await;
    let count = forward(
        &client,
        "eth_getBlockTransactionCountByNumber",
        json!(["0x10"]),
    );
    assert_eq!(count.await.unwrap(), r#""0x2""#);
}

#[tokio::test]
async fn an_outage_that_hits_a_call_twice_is_not_its_result() {
    let (client, _) = server(Arc::new(|number, request: &Value| {
        if number <= 3 && request["method"] == "eth_call" {
            let error = json!({"code": -32603, "message": "oops"});
            return (503, json!({"id": 0, "error": error}).to_string());
        }
        (200, json!({"id": 0, "result": "0x2"}).to_string())
    }))
    .await;
    assert_eq!(
        forward(&client, "eth_call", json!([])).await.unwrap(),
        r#""0x2""#
    );
}
