//! Tests a call for the baselines of several chains that stops halfway.

use super::*;
use crate::baselines::change_all;
use praline_chain::baseline::BaselineChange;

#[tokio::test]
async fn an_interrupted_save_can_be_repeated_but_a_finished_one_stays() {
    let main = cluster();
    let side = cluster();
    let chains: [(&str, &dyn Backend); 2] = [("main", main.node(2)), ("side", side.node(2))];
    let save = BaselineChange::Save {
        replaces: false,
        is_along: false,
    };
    main.set_protocol(&[3], 7);
    let stopped = change_all(&chains, save).await.unwrap_err();
    assert_eq!((stopped.at, stopped.changed), ("main", vec!["side"]));

    main.set_protocol(&[], 7);
    side.node(2).write(send(&side, 0)).await.unwrap();
    assert_eq!(change_all(&chains, save).await.unwrap(), ["main", "side"]);

    side.node(2).write(send(&side, 0)).await.unwrap();
    let stopped = change_all(&chains, save).await.unwrap_err();
    assert_eq!((stopped.at, stopped.changed), ("main", vec![]));
    assert_eq!(side.node(2).local().baseline().unwrap().number, 1);
}
