#![allow(clippy::unwrap_used)]
use super::*;
use crate::testing::block_with_fees;

#[test]
fn percentiles_must_ascend_from_0_to_100() {
    assert!(check_percentiles(&[]).is_ok());
    assert!(check_percentiles(&[0.0, 50.5, 50.5, 100.0]).is_ok());
    for bad in [&[101.0][..], &[-1.0], &[50.0, 49.0]] {
        assert_eq!(check_percentiles(bad).unwrap_err().code(), -32602);
    }
}

#[test]
fn a_tip_is_weighted_by_the_gas_of_its_transaction() {
    // Tips 1, 2 and 9 with 10 %, 80 % and 10 % of the block's gas, given in another order.
    let block = block_with_fees(100, &[(9, 10_000), (1, 10_000), (2, 80_000)]);
    assert_eq!(
        rewards(
            &block,
            L2Rules::default(),
            &[0.0, 10.0, 10.1, 50.0, 90.0, 91.0, 100.0],
            false
        ),
        [1, 1, 2, 2, 2, 9, 9]
    );
    let empty = block_with_fees(100, &[]);
    assert_eq!(
        rewards(&empty, L2Rules::default(), &[10.0, 50.0], false),
        [0, 0]
    );
}

#[test]
fn the_response_has_one_fee_more_than_blocks() {
    let line = || Line {
        base_fee: 7,
        blob_base_fee: 1,
        gas_used_ratio: 0.5,
        blob_gas_used_ratio: 0.0,
        rewards: vec![3],
    };
    let json = write_history(4, &[line(), line()], (8, 2), true);
    assert_eq!(
        std::str::from_utf8(json.as_bytes()).unwrap(),
        r#"{"oldestBlock":"0x4","reward":[["0x3"],["0x3"]],"baseFeePerGas":["0x7","0x7","0x8"],"gasUsedRatio":[0.5,0.5],"baseFeePerBlobGas":["0x1","0x1","0x2"],"blobGasUsedRatio":[0,0]}"#
    );
    assert!(
        !String::from_utf8_lossy(write_history(4, &[], (8, 2), false).as_bytes())
            .contains("reward")
    );
}
