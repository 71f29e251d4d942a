//! Imitates anvil 1.7.1. `tests/projects/like/allowed.mjs` lists what Praline leaves out.

mod calls;
pub(super) mod errors;

use super::persona::{OWN, Persona};
use crate::protocol::conventions::Conventions;
use praline_chain::{
    command::{Rule, SendRule},
    evm::call::Precision,
    spec::habits::Habits,
};

pub(super) static PERSONA: Persona = Persona {
    name: "anvil",
    programs: &["anvil"],
    version: "anvil Version: 1.7.1",
    defaults: &[
        ("server.errors", "anvil"),
        ("mining.share_timestamps", "true"),
        ("fork.keep_chain_id", "true"),
    ],
    starts_like_anvil: true,
    build_lines: "Commit SHA: 4072e48705af9d93e3c0f6e29e93b5e9a40caed8\n\
                  Build Timestamp: 2026-05-08T07:50:55.527285345Z (1778226655)\n\
                  Build Profile: dist\n",
    habits: {
        let mut habits = Habits::NONE;
        habits.logged.time_goes_back = true;
        habits.dumps_cleared_slots = true;
        habits.logged.keeps_first_base_fee = true;
        habits.logged.reverts_gas_limit = true;
        habits.logged.skips_mocked_system_calls = true;
        habits.keeps_named_time = true;
        habits.orders_by_fee_cap = true;
        habits.senders_may_have_code = true;
        habits.reverts_silently = true;
        habits.creates_without_data = true;
        habits
    },
    conventions: Conventions {
        client: "anvil/v1.7.1",
        estimates: Precision::Exact,
        shows_total_difficulty: true,
        filters_look_back: true,
        extends_receipts: true,
        merges_dumps: true,
        grants_call_gas: true,
        gas_keys: &["gas"],
        accepts_bare_hex: true,
        ..Conventions::OWN
    },
    rules: &[(
        &["evm_setAutomine", "anvil_setAutomine", "miner_start"],
        &[Rule::ThenMinesPool],
    )],
    send_rules: &[
        Rule::Send(SendRule::EstimatesExactly),
        Rule::Send(SendRule::SurvivesFailedEstimate),
        Rule::Send(SendRule::CapsFeeAtGasPrice),
        Rule::Send(SendRule::BidsByFeeCap),
    ],
    translations: calls::TRANSLATIONS,
    constants: calls::CONSTANTS,
    ..OWN
};
