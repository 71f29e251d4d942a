//! Completes a new chain as ganache does: locks its accounts on request, and mines a block on top of a fork.

use super::settings::write_with_retry;
use crate::{config::Config, telemetry::Printer};
use praline_chain::command::{Cheat, Write};
use praline_replica::api::Backend;

pub(super) async fn complete_new_chain(config: &Config, backend: &dyn Backend, printer: &Printer) {
    if !config
        .server
        .like
        .is_some_and(|like| like.persona().starts_like_ganache)
    {
        if !config.locked_accounts.is_empty() {
            printer.warning("`--lock` changes nothing without `--like ganache`; personal_lockAccount locks an account, on all nodes");
        }
        return;
    }
    let (chain, spec) = (backend.local(), &config.chain);
    let locked = config
        .locked_accounts
        .iter()
        .filter_map(|index| spec.accounts.get(*index));
    let mut writes: Vec<_> = locked
        .map(|account| {
            Write::Cheat(Cheat::LockAccount {
                address: account.address,
            })
        })
        .collect();
    if chain
        .fork()
        .is_some_and(|fork| fork.point().number == chain.head().header.number)
    {
        writes.push(Write::Mine {
            count: 1,
            interval_seconds: None,
            timestamp: spec
                .dev
                .clock_from_genesis
                .then_some(spec.genesis.timestamp),
        });
    }
    for write in writes {
        if let Err(error) = write_with_retry(backend, write).await {
            printer.warning(&format!(
                "the chain does not begin as ganache's would: {error}"
            ));
        }
    }
}
