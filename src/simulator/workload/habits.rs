//! Gives a run the habits of other dev nodes in any combination, and its writes the leader's rules.

use praline_chain::{
    Chain,
    command::{Cheat, Command, Rule, SendRule, Write},
    spec::habits::Habits,
};

/// Switches one habit on for each set bit.
pub(crate) fn from_bits(bits: u64) -> Habits {
    let mut habits = Habits::NONE;
    let switches = [
        &mut habits.logged.time_goes_back,
        &mut habits.logged.has_hardhats_randomness,
        &mut habits.logged.reverts_gas_limit,
        &mut habits.logged.keeps_first_base_fee,
        &mut habits.names_past_times,
        &mut habits.increase_adds_to_step,
        &mut habits.keeps_named_time,
        &mut habits.mines_singly,
        &mut habits.senders_may_have_code,
        &mut habits.pools_underpriced,
        &mut habits.logged.reuses_snapshot_ids,
        &mut habits.logged.skips_mocked_system_calls,
        &mut habits.logged.contracts_see_chain_one,
    ];
    for (index, switch) in switches.into_iter().enumerate() {
        *switch = bits >> index & 1 == 1;
    }
    habits
}

/// Adds a rule that fits the write, if the chain has habits. The operation's number selects it.
pub(super) fn with_rule(chain: &Chain, mut write: Write, number: u64) -> Command {
    let rules = match &mut write {
        _ if chain.habits() == Habits::NONE => return write.into(),
        Write::Unsigned(request) if let Some(waiting) = chain.pool().iter().next() => {
            // Only the rule lets so small a raise replace the waiting transaction.
            (request.from, request.nonce) = (Some(waiting.sender), Some(waiting.nonce()));
            (request.gas_price, request.max_fee_per_gas) = (None, Some(waiting.fee_cap() + 1));
            vec![Rule::Send(SendRule::BidsByFeeCap)]
        }
        Write::Unsigned(_) | Write::Transaction(_) => [
            SendRule::NeverWaits,
            SendRule::CapsFeeAtGasPrice,
            SendRule::CapsFeeForThreeBlocks,
        ]
        .map(Rule::Send)
        .to_vec(),
        Write::Mine { .. } => vec![Rule::FirstBlockAtOnce, Rule::AnswersWithHead],
        Write::Cheat(Cheat::SetAutomine { enabled: true }) => vec![
            Rule::ThenMinesPool,
            Rule::ResumesMining,
            Rule::KeepsOtherMiningMode,
        ],
        Write::Cheat(Cheat::SetAutomine { .. }) => vec![Rule::StopsAllMining],
        Write::Cheat(Cheat::SetTime { timestamp, .. }) => {
            *timestamp -= 2_000;
            vec![Rule::AnswersWithTimeOffset]
        }
        Write::Cheat(Cheat::SetNonce { .. }) => vec![Rule::NonceOnlyRises],
        Write::Cheat(Cheat::AddBalance { .. }) => vec![Rule::ThenMinesEmptyBlock],
        Write::Cheat(Cheat::Reset) => vec![Rule::ThenRenewsGenesis],
        _ => return write.into(),
    };
    Command::from(write).with_rules(vec![rules[number as usize % rules.len()].clone()])
}
