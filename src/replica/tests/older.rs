//! Tests clusters with members of the releases 9bdc5ad and 5780f8d.

use super::*;
use praline_chain::{
    command::Permission,
    load::{LoadPart, LoadStep},
};

#[tokio::test]
async fn entries_for_older_members_have_their_form_or_are_refused() {
    let cluster = cluster();
    let request = || {
        TransactionRequest::default()
            .from(to())
            .to(to())
            .gas_limit(21_000)
    };
    let permitted = || Write::Permitted {
        request: Box::new(request()),
        permission: Permission::Impersonation,
    };
    let signer = || {
        Write::Cheat(Cheat::ImpersonateSigner {
            signature: vec![1; 65].into(),
            address: to(),
        })
    };
    let finish = LoadStep::Finish {
        gas_limit: None,
        coinbase: Some(to()),
    };
    let load = || {
        let steps = vec![
            LoadStep::Aliases(vec![(B256::ZERO, B256::ZERO)]),
            finish.clone(),
        ];
        Write::Load(Arc::new(LoadPart { steps }))
    };
    cluster.set_old(&[3]);
    let refusal = cluster.node(2).write(permitted()).await.unwrap_err();
    let refusal = refusal.to_string();
    assert!(refusal.contains("node3 runs version 0.1.0"), "{refusal}");
    assert_eq!(cluster.entries(), 0);
    cluster.node(2).write(signer()).await.unwrap();
    let entry = cluster.last_entry();
    assert!(
        matches!(entry.body, Body::Cheat(Cheat::ImpersonateSignature { .. })),
        "{entry:?}"
    );
    cluster.node(2).write(load()).await.unwrap();
    let entry = cluster.last_entry();
    assert!(
        matches!(&entry.body, Body::Load(part) if part.steps == [finish.clone()]),
        "{entry:?}"
    );
    cluster.set_old(&[]);
    cluster.node(2).write(signer()).await.unwrap();
    let entry = cluster.last_entry();
    assert!(
        matches!(entry.body, Body::Cheat(Cheat::ImpersonateSigner { .. })),
        "{entry:?}"
    );
}

#[tokio::test]
async fn members_without_the_final_amsterdam_get_neither_its_forks_nor_its_blocks() {
    use praline_chain::{Chain, ForkBase, spec::Hardfork, testing};
    let chain = Chain::genesis(testing::spec(Hardfork::Amsterdam)).0;
    let block = testing::block(&chain, &[]).2.block;
    let base = Arc::new(ForkBase {
        header: block.header.clone(),
        hash: block.hash,
        chain_id: 1,
        hardfork: Hardfork::Amsterdam,
        gas_limit: block.header.gas_limit,
        facts: Arc::default(),
        shown: "{}".to_owned(),
        keeps_delegations: false,
        replay: None,
        network: None,
    });
    let steps = vec![LoadStep::Block {
        record: block.encode().into(),
        has_state: true,
    }];
    let cluster = cluster();
    cluster.set_protocol(&[3], 1);
    for write in [
        Write::Fork {
            base,
            only_new: false,
        },
        Write::Load(Arc::new(LoadPart { steps })),
    ] {
        let refusal = cluster.node(2).write(write).await.unwrap_err().to_string();
        assert!(refusal.contains("node3 runs an older version"), "{refusal}");
    }
    assert_eq!(cluster.entries(), 0);
}

#[tokio::test]
async fn an_impersonated_account_is_listed_once_all_members_can_read_that() {
    let cluster = cluster();
    for (protocol, is_listed) in [(0, false), (1, false), (2, true)] {
        cluster.set_protocol(&[3], protocol);
        let cheat = Cheat::ImpersonateListed { address: to() };
        cluster.node(2).write(Write::Cheat(cheat)).await.unwrap();
        let settings = cluster.node(2).local().settings().clone();
        assert!(settings.is_impersonated(&to()));
        assert_eq!(settings.listed.contains(&to()), is_listed);
    }
}
