#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_long_list_is_divided_into_parts_that_pass_the_check() {
    let mut facts = Facts::default();
    for number in 0..40_u8 {
        let code = Bytes::from(vec![number; 10_000]);
        let info = AccountInfo {
            code_hash: keccak256(&code),
            ..AccountInfo::default()
        };
        let address = Address::repeat_byte(number);
        facts.accounts.push((address, Some(info)));
        facts.codes.push(code);
        facts.slots.push((address, U256::ZERO, U256::from(number)));
    }
    let parts = facts.clone().split(50_000);
    assert!(parts.len() > 8, "{} parts", parts.len());
    let mut joined = Facts::default();
    for part in parts {
        part.check().unwrap();
        assert!(part.size() <= 50_000);
        joined.extend(part);
    }
    assert_eq!(joined, facts);
}
