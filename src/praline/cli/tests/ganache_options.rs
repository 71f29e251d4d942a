//! Tests the table of ganache's options, and the values that only ganache's spellings accept.

use crate::cli::{
    flags::variable_and_keys,
    ganache::{options::OPTIONS, translate},
};

#[test]
fn an_option_sets_the_same_keys_in_javascript_as_its_flag() {
    for option in OPTIONS.iter() {
        if let Some(keys) = &option.keys {
            assert_eq!(
                variable_and_keys("praline", option.flag.unwrap())[1..],
                keys[..],
                "{}",
                option.name
            );
        }
    }
}

#[test]
fn values_are_read_as_ganache_reads_them() {
    for (given, wanted) in [
        ("--chain.time|1544572800", "--timestamp=1544572800"),
        ("-t|1544572800000", "--timestamp=1544572800"),
        ("--time|12-24-2018", "--timestamp=2018-12-24T00:00"),
        ("--time|24 December 2018", "--timestamp=2018-12-24T00:00"),
        (
            "--time|Mon Dec 24 2018 10:00:00 GMT-0130 (X)",
            "--timestamp=2018-12-24T10:00:00-01:30",
        ),
        (
            "--time|2018-12-24T10:00:00Z",
            "--timestamp=2018-12-24T10:00:00Z",
        ),
        (
            "--time|Dec 24 2018 10:00 PM",
            "--timestamp=Dec 24 2018 10:00 PM",
        ),
        (
            "-e|1.5e3|-g|0x1e5",
            "--balance=1500|--default-gas-price=0x1e5",
        ),
        ("-u|0|1|--mem", "--unlock=0|--unlock=1|--mem"),
    ] {
        let words = translate(given.split('|').map(Into::into));
        assert_eq!(words, wanted.split('|').collect::<Vec<_>>());
    }
}
