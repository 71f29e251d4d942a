//! Imitates ganache-cli 6.12.2 and ganache-core 2.13.2, by their differences from ganache 7.

mod calls;
pub(super) mod errors;

use super::{ganache::PERSONA as GANACHE_7, persona::Persona};
use crate::protocol::conventions::{Conventions, EventOrder};
use praline_chain::{command::Rule, evm::trace::StructLogForm};

pub(super) static PERSONA: Persona = Persona {
    name: "ganache-6",
    base: Some(&GANACHE_7),
    // A link named `ganache-cli` has selected ganache 7 in earlier releases.
    programs: &[],
    version: "Ganache CLI v6.12.2 (ganache-core: 2.13.2)",
    starts_like_ganache_6: true,
    defaults: &[
        ("server.vm_errors_on_rpc_response", "true"),
        ("chain.hardfork", "muirGlacier"),
        ("chain.gas_limit", "6721975"),
        ("chain.default_gas_price", "20000000000"),
        ("accounts.balance_ether", "100"),
    ],
    habits: {
        let mut habits = GANACHE_7.habits;
        habits.logged.contracts_see_chain_one = true;
        habits
    },
    conventions: Conventions {
        client: "EthereumJS TestRPC/v2.13.2/ethereum-js",
        event_order: EventOrder::BeforeResponse,
        struct_logs: StructLogForm::Padded,
        has_depth_zero: true,
        sponsors_calls: true,
        ..GANACHE_7.conventions
    },
    rules: &[(
        &["miner_start"],
        &[Rule::ResumesMining, Rule::ThenMinesPool],
    )],
    translations: calls::TRANSLATIONS,
    constants: &[(&["eth_protocolVersion"], r#""63""#)],
    ..GANACHE_7
};
