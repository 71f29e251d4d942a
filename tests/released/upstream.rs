// The public paths and shapes of `praline_upstream` at 04101697. Written by generate.py.

const _: () = {
    use praline_upstream::{BadUrl, CacheUse, Client, Options, UpstreamUrl, tls_config};
    variants!(BadUrl: Scheme, Host);
    variants!(CacheUse: None, OfRemotes(_), OfAll(_));
    items!(Client: new);
    fields!(Options: { headers, retries, backoff, timeout, compute_units, request_interval, cache, choices });
    items!(UpstreamUrl: with_sourcify with_user split_block);
};
