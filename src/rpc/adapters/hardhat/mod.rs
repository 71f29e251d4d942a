//! Imitates Hardhat's network. A method's twin in `anvil_` mostly keeps anvil's meaning.

pub(super) mod calls;
pub(super) mod errors;

use super::persona::{OWN, Persona};
use crate::protocol::conventions::{Conventions, EventOrder};
use praline_chain::{
    command::{Rule, SendRule},
    evm::{call::Precision, trace::StructLogForm},
    spec::habits::{CallBaseFee, Habits},
};

pub(super) static PERSONA: Persona = Persona {
    name: "hardhat",
    version: "3.17.0",
    defaults: &[
        ("server.errors", "hardhat"),
        ("server.throw_on_transaction_failures", "true"),
        ("server.real_blocks_max", "256"),
        ("chain.gas_limit", "60000000"),
        (
            "chain.coinbase",
            "0xc014ba5ec014ba5ec014ba5ec014ba5ec014ba5e",
        ),
        ("fork.own_chain_id", "31337"),
        ("fork.own_gas_limit", "60000000"),
        ("accounts.count", "20"),
    ],
    finds_artifacts: true,
    habits: {
        let mut habits = Habits::NONE;
        habits.logged.has_hardhats_randomness = true;
        habits.logged.reverts_gas_limit = true;
        habits.logged.skips_mocked_system_calls = true;
        habits.keeps_named_time = true;
        habits.senders_may_have_code = true;
        habits.reverts_silently = true;
        habits.pools_underpriced = true;
        habits.call_base_fee = CallBaseFee::Zero;
        habits
    },
    conventions: Conventions {
        has_short_filter_ids: true,
        client: "HardhatNetwork/3.17.0",
        event_order: EventOrder::BeforeResponse,
        struct_logs: StructLogForm::Padded,
        estimates: Precision::SpentFirst,
        caps_gas: true,
        shows_total_difficulty: true,
        estimates_unfunded: true,
        sponsors_calls: true,
        filters_look_back: true,
        shortens_log_ranges: true,
        ranks_tips_by_gas_limit: true,
        grants_call_gas: true,
        gas_keys: &["gas"],
        ..Conventions::OWN
    },
    rules: &[
        (
            &["evm_setAutomine", "evm_setIntervalMining"],
            &[Rule::KeepsOtherMiningMode],
        ),
        (&["evm_setBlockGasLimit"], &[Rule::ThenDropsOversized]),
        (
            &["evm_setNextBlockTimestamp", "anvil_setNextBlockTimestamp"],
            &[Rule::NeedsLaterTimestamp],
        ),
        (&["hardhat_mine"], &[Rule::FirstBlockAtOnce]),
        (&["hardhat_setNonce"], &[Rule::NonceOnlyRises]),
        (
            &["hardhat_stopImpersonatingAccount"],
            &[Rule::AnswersIfImpersonated],
        ),
        // Tests compute their deadlines from the time of the newest block.
        (&["hardhat_reset"], &[Rule::ThenRenewsGenesis]),
    ],
    send_rules: &[
        Rule::Send(SendRule::EstimatesSpentGas),
        Rule::Send(SendRule::CapsGas),
        Rule::Send(SendRule::NeverWaits),
    ],
    translations: calls::TRANSLATIONS,

    ..OWN
};
