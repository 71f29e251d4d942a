//! Imitates ganache 7.9.2.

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
    name: "ganache",
    programs: &["ganache", "ganache-cli"],
    version: "ganache v7.9.2",
    defaults: &[
        ("server.errors", "ganache"),
        ("mining.share_timestamps", "true"),
        ("chain.chain_id", "1337"),
        ("fork.own_chain_id", "1337"),
        ("chain.hardfork", "shanghai"),
        ("chain.default_gas_price", "2000000000"),
        ("chain.default_transaction_gas", "90000"),
        ("accounts.balance_ether", "1000"),
        ("accounts.check_mnemonic", "false"),
    ],
    has_random_accounts: true,
    starts_like_ganache: true,
    habits: {
        let mut habits = Habits::NONE;
        habits.logged.time_goes_back = true;
        habits.logged.keeps_difficulty = true;
        habits.logged.pays_no_reward = true;
        habits.logged.reuses_snapshot_ids = true;
        habits.names_past_times = true;
        habits.increase_adds_to_step = true;
        habits.mines_singly = true;
        habits.senders_may_have_code = true;
        habits.reverts_silently = true;
        habits.creates_without_data = true;
        habits.call_base_fee = CallBaseFee::Visible;
        habits
    },
    conventions: Conventions {
        answers_notifications: true,
        has_short_filter_ids: true,
        client: "Ganache/v7.9.2/EthereumJS TestRPC/v7.9.2/ethereum-js",
        event_order: EventOrder::LastBlockAfterResponse,
        struct_logs: StructLogForm::Ganache,
        estimates: Precision::Exact,
        shows_total_difficulty: true,
        estimates_unfunded: true,
        estimates_beyond_block: true,
        shortens_log_ranges: true,
        grants_call_gas: true,
        normal_close: Some("Server closed by client"),
        ..Conventions::OWN
    },
    rules: &[
        (
            &["evm_setAutomine", "anvil_setAutomine"],
            &[Rule::ThenMinesPool],
        ),
        (&["miner_start"], &[Rule::ResumesMining]),
        (&["evm_setTime"], &[Rule::AnswersWithTimeOffset]),
        (
            &[
                "evm_setAccountBalance",
                "evm_setAccountCode",
                "evm_setAccountNonce",
                "evm_setAccountStorageAt",
            ],
            &[Rule::ThenMinesEmptyBlock],
        ),
    ],
    send_rules: &[
        Rule::Send(SendRule::EstimatesExactly),
        Rule::Send(SendRule::RaisesOutdatedGas(90_000)),
        Rule::Send(SendRule::CapsFeeForThreeBlocks),
    ],
    translations: calls::TRANSLATIONS,
    constants: calls::CONSTANTS,
    ..OWN
};
