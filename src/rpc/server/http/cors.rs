//! Adds the headers with which a page of another origin may read a response (CORS).

use crate::server::config::Allowed;
use hyper::{
    HeaderMap,
    header::{self, HeaderName, HeaderValue},
};

/// The time for which browsers may cache a preflight's response, in seconds.
const PREFLIGHT_SECONDS: HeaderValue = HeaderValue::from_static("600");

/// Adds the CORS headers; returns `false` if the page may not read the response.
pub(super) fn allow_origin(
    headers: &mut HeaderMap,
    origin: Option<HeaderValue>,
    allowed: &Allowed,
    is_own_page: bool,
) -> bool {
    let name: HeaderName = header::ACCESS_CONTROL_ALLOW_ORIGIN;
    let Allowed::Only(list) = allowed else {
        headers.insert(name, HeaderValue::from_static("*"));
        return true;
    };
    headers.append(header::VARY, HeaderValue::from_static("origin"));
    match origin {
        Some(origin)
            if is_own_page
                || list
                    .iter()
                    .any(|allowed| allowed.as_bytes() == origin.as_bytes()) =>
        {
            headers.insert(name, origin);
            true
        }
        _ => false,
    }
}

/// Adds the headers of a preflight that asks for the `wanted` request headers.
pub(super) fn allow_preflight(headers: &mut HeaderMap, wanted: Option<HeaderValue>) {
    let methods = HeaderValue::from_static("POST, GET, OPTIONS");
    headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, methods);
    let wanted = wanted.unwrap_or(HeaderValue::from_static("content-type"));
    headers.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, wanted);
    headers.insert(header::ACCESS_CONTROL_MAX_AGE, PREFLIGHT_SECONDS);
}

#[cfg(test)]
mod tests;
