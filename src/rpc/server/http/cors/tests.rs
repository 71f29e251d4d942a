use super::*;

#[test]
fn pages_get_the_headers_for_their_rights() {
    let origin = |name: &'static str| Some(HeaderValue::from_static(name));
    let only = Allowed::Only(vec!["http://good.example".to_owned()]);
    for (allowed, asking, expected) in [
        (&Allowed::Any, origin("http://any.example"), Some("*")),
        (&Allowed::Any, None, Some("*")),
        (
            &only,
            origin("http://good.example"),
            Some("http://good.example"),
        ),
        (&only, origin("http://bad.example"), None),
        (&only, None, None),
    ] {
        let mut headers = HeaderMap::new();
        assert_eq!(
            allow_origin(&mut headers, asking, allowed, false),
            expected.is_some()
        );
        let value = headers.get(header::ACCESS_CONTROL_ALLOW_ORIGIN);
        assert_eq!(value.and_then(|v| v.to_str().ok()), expected);
    }
}
