#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    command::{Cheat, Outcome},
    spec::Hardfork,
    testing::{NOW_MS, TestNode, spec},
};

const ADDED: Address = Address::repeat_byte(0xad);

fn add(node: &mut TestNode, key: Option<B256>) -> Outcome {
    node.cheat(Cheat::AddAccount {
        address: ADDED,
        key,
        passphrase: passphrase_hash("secret"),
    })
}

fn unlock(node: &mut TestNode, until_ms: u64) -> Outcome {
    node.cheat(Cheat::UnlockAccount {
        address: ADDED,
        passphrase: passphrase_hash("secret"),
        until_ms,
    })
}

#[test]
fn an_added_account_is_locked_until_its_time() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let configured = node.chain.accounts();
    let key = B256::repeat_byte(9);
    assert_eq!(add(&mut node, Some(key)), Outcome::Flag(true));
    assert_eq!(add(&mut node, None), Outcome::Flag(false));
    assert_eq!(node.chain.accounts(), [&configured[..], &[ADDED]].concat());
    let locked = Err(Rejection::AccountLocked(ADDED));
    assert_eq!(node.chain.can_send(ADDED, NOW_MS), locked);
    let wrong = Cheat::UnlockAccount {
        address: ADDED,
        passphrase: passphrase_hash("wrong"),
        until_ms: FOREVER,
    };
    assert_eq!(
        node.chain.check_cheat(&wrong),
        Err(Rejection::WrongPassphrase(ADDED))
    );
    assert_eq!(unlock(&mut node, NOW_MS + 1000), Outcome::Flag(true));
    assert_eq!(node.chain.can_send(ADDED, NOW_MS + 999), Ok(()));
    assert_eq!(node.chain.can_send(ADDED, NOW_MS + 1000), locked);
    let opened = node.chain.open_key(ADDED, NOW_MS).unwrap().unwrap();
    assert_eq!((opened.address, opened.key), (ADDED, key));
    unlock(&mut node, FOREVER);
    assert_eq!(node.chain.can_send(ADDED, u64::MAX - 1), Ok(()));
    node.cheat(Cheat::LockAccount { address: ADDED });
    assert_eq!(node.chain.can_send(ADDED, NOW_MS), locked);
    let restarted = node.restarted();
    assert_eq!(restarted.chain.accounts(), node.chain.accounts());
    assert_eq!(restarted.chain.can_send(ADDED, NOW_MS), locked);
}

#[test]
fn an_account_without_a_key_is_sent_from_when_it_is_open() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    add(&mut node, None);
    unlock(&mut node, FOREVER);
    assert_eq!(node.chain.can_send(ADDED, NOW_MS), Ok(()));
    assert_eq!(node.chain.open_key(ADDED, NOW_MS).unwrap(), None);
}

#[test]
fn an_account_of_the_config_can_be_locked_and_removed() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let address = node.chain.accounts()[1];
    assert_eq!(node.chain.can_send(address, NOW_MS), Ok(()));
    node.cheat(Cheat::LockAccount { address });
    assert!(node.chain.can_send(address, NOW_MS).is_err());
    let passphrase = passphrase_hash("any will do");
    assert_eq!(
        node.chain.check_cheat(&Cheat::RemoveAccount {
            address,
            passphrase
        }),
        Ok(())
    );
    let removed = node.cheat(Cheat::RemoveAccount {
        address,
        passphrase,
    });
    assert_eq!(removed, Outcome::Flag(true));
    assert_eq!(node.chain.accounts().len(), 2);
    let unknown = Err(Rejection::UnknownAccount(address));
    assert_eq!(node.chain.can_send(address, NOW_MS), unknown);
    let again = node.cheat(Cheat::RemoveAccount {
        address,
        passphrase,
    });
    assert_eq!(again, Outcome::Flag(false));
    assert_eq!(node.restarted().chain.accounts().len(), 2);
    node.cheat(Cheat::Reset);
    assert_eq!(node.chain.accounts().len(), 3);
}

#[test]
fn a_backup_has_no_secret_of_a_removed_account() {
    let mut entry = Entry {
        key: Some(B256::repeat_byte(7)),
        passphrase: Some(passphrase_hash("secret")),
        unlocked_until_ms: 0,
        form: Form::Removed,
    };
    entry.encrypt(ADDED);
    assert_eq!((entry.key, entry.passphrase), (None, None));
    assert!(entry.is_removed());
}

#[test]
fn a_first_account_that_the_config_no_longer_has_signs_with_no_key() {
    let mut rules = (*spec(Hardfork::LATEST)).clone();
    rules.accounts[0].key = B256::ZERO;
    let address = rules.accounts[0].address;
    let node = TestNode::new(std::sync::Arc::new(rules));
    assert!(node.chain.can_send(address, NOW_MS).is_ok());
    assert!(node.chain.signing_key(address, None, NOW_MS).is_none());
}

#[test]
fn impersonation_does_not_open_a_locked_key() {
    let mut node = TestNode::new(spec(Hardfork::LATEST));
    let key = B256::repeat_byte(9);
    add(&mut node, Some(key));
    let mut chain = node.chain.clone();
    chain.settings.auto_impersonate = true;
    let with = |text: &str| Some(Permission::Passphrase(passphrase_hash(text)));
    let plain = chain.settings.keyring.clone();
    for keyring in [plain.encrypted(), plain] {
        chain.settings.keyring = keyring;
        for permission in [None, Some(Permission::Impersonation), with("wrong")] {
            assert_eq!(chain.may_send(ADDED, permission, NOW_MS), Ok(()));
            assert_eq!(chain.signing_key(ADDED, permission, NOW_MS), None);
        }
        assert!(chain.open_key(ADDED, NOW_MS).is_err());
        let opened = chain.signing_key(ADDED, with("secret"), NOW_MS);
        assert_eq!(opened.unwrap().key, key);
    }
}
