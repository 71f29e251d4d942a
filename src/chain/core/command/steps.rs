//! Turns an intent, or a command with rules, into the plain commands that fulfil it.
//!
//! The leader takes the steps one after the other, with no other write in between. Each step
//! follows from the chain and the outcomes of the earlier steps alone, so the next leader can
//! continue.

use super::{Action, Cheat, Command, Extension, Outcome, Rule, Write, intent::slot_plus};
use crate::{Chain, Rejection, session::Session, state::StateRead as _};
use alloy::{consensus::Transaction as _, primitives::B256};
use praline_types::RequestId;
use std::collections::BTreeMap;

/// What a command does next.
#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    /// A command after which another step follows.
    Partial(Command),
    /// The last command, and the outcome that replaces its own.
    Last(Command, Option<Outcome>),
    /// Nothing is left to write.
    Done(Outcome),
}

/// Everything on which a step can depend.
#[derive(Clone, Copy, derive_more::Debug)]
#[debug("Moment(earlier: {earlier:?})")]
pub struct Moment<'a> {
    /// The chain that the step changes.
    pub chain: &'a Chain,
    /// The real time, in Unix milliseconds.
    pub now_ms: u64,
    /// The request, which an earlier leader may have begun.
    pub request: Option<RequestId>,
    /// The outcomes of the earlier steps.
    pub earlier: &'a [Session],
    /// Returns whether a transaction is in a block.
    pub is_mined: &'a dyn Fn(B256) -> bool,
}

impl Command {
    /// Returns whether the command has to be turned into [steps](Self::next_step).
    pub fn has_steps(&self) -> bool {
        matches!(self.action, Action::Intent(_))
            || self
                .rules()
                .iter()
                .any(|rule| !matches!(rule, Rule::Send(_)))
    }

    /// Returns the next step. The command in it has no steps of its own.
    pub fn next_step(&self, moment: Moment<'_>) -> Result<Step, Rejection> {
        match self.action {
            Action::Intent(intent) => intent.step(moment),
            _ if moment.earlier.is_empty() => self.first_step(moment),
            _ => Ok(self.later_step(moment)),
        }
    }

    /// Checks and completes the command itself.
    fn first_step(&self, moment: Moment<'_>) -> Result<Step, Rejection> {
        let (chain, settings) = (moment.chain, moment.chain.settings());
        let mut command = Self::from(self.action.clone());
        let mut send_rules = Vec::new();
        let (mut outcome, mut continues) = (None, false);
        for rule in self.rules() {
            match (rule, cheats_of(&mut command)) {
                (Rule::Send(_), _) => send_rules.push(rule.clone()),
                (Rule::OnlyIf(conditions), _) => conditions.check(chain)?,
                (Rule::UnlessMined(hash), _) if (moment.is_mined)(*hash) => {
                    return Err(Rejection::AlreadyKnown);
                }
                (Rule::Resends { price, gas }, []) => {
                    if let Some(Write::Unsigned(request)) = command.transaction_mut() {
                        **request = chain.resent(request, *price, *gas)?;
                    }
                }
                (Rule::NonceOnlyRises, cheats) => check_rising_nonces(chain, cheats)?,
                (Rule::NeedsLaterTimestamp, [Cheat::SetNextBlockTimestamp { timestamp }]) => {
                    check_later(chain, *timestamp)?;
                }
                (Rule::AddsToSlots, cheats) => add_to_slots(chain, cheats)?,
                (Rule::ZeroIntervalKeepsStep | Rule::FirstBlockAtOnce, []) => {
                    self.time_blocks(&mut command, moment)?;
                }
                (Rule::KeepsOtherMiningMode, [cheat]) => keep_other_mode(chain, cheat),
                (Rule::StopsAllMining, [cheat]) => {
                    *cheat = stop_of_one_mode(chain);
                    continues = settings.automine && settings.interval_mining_ms > 0;
                }
                (Rule::ResumesMining, [cheat]) => {
                    let (mining, interval_ms) =
                        (chain.spec().mining, chain.spec().mining.interval_ms);
                    if !mining.automine && interval_ms > 0 {
                        *cheat = Cheat::SetIntervalMining { interval_ms };
                    } else {
                        continues = !settings.automine;
                    }
                }
                (Rule::ThenMinesPool, [Cheat::SetAutomine { enabled: true }])
                | (Rule::ThenDropsOversized, _) => continues |= !chain.pool().is_empty(),
                (Rule::AnswersWithHead, [_, ..]) => {
                    outcome = Some(Outcome::Transaction(chain.head().hash));
                }
                (Rule::AnswersIfImpersonated, [Cheat::StopImpersonating { address }]) => {
                    outcome = Some(Outcome::Flag(settings.impersonated.contains(address)));
                }
                (
                    Rule::ThenMinesEmptyBlock
                    | Rule::ThenRenewsGenesis
                    | Rule::AnswersWithHead
                    | Rule::AnswersWithTimeOffset,
                    _,
                ) => continues = true,
                (Rule::UnlessMined(_), _) | (Rule::ThenMinesPool, [_]) => {}
                _ => {
                    return Err(Rejection::InvalidValue(format!(
                        "the rule {rule:?} does not fit its command, which is a bug in Praline"
                    )));
                }
            }
        }
        let command = command.with_rules(send_rules);
        Ok(if continues {
            Step::Partial(command)
        } else {
            Step::Last(command, outcome)
        })
    }

    /// Returns what the first rule that is not fulfilled yet lets follow.
    fn later_step(&self, moment: Moment<'_>) -> Step {
        let chain = moment.chain;
        let last = |write: Write| Step::Last(write.into(), None);
        let step = self.rules().iter().find_map(|rule| match rule {
            Rule::StopsAllMining => Some(last(Write::Cheat(stop_of_one_mode(chain)))),
            Rule::ResumesMining
                if moment.earlier.len() == 1 && !self.rules().contains(&Rule::ThenMinesPool) =>
            {
                Some(Step::Partial(mine(1).into()))
            }
            Rule::ResumesMining | Rule::ThenMinesPool => {
                blocks_for_pool(moment).map(|count| Step::Partial(mine(count).into()))
            }
            Rule::ThenMinesEmptyBlock => chain.pool().is_empty().then(|| last(mine(1))),
            Rule::ThenDropsOversized => {
                let room = chain.spec().gas_in_block(chain.settings().block_gas_limit);
                let hash = *chain
                    .pool()
                    .iter()
                    .find(|waiting| waiting.envelope.gas_limit() > room)?
                    .hash();
                Some(Step::Partial(
                    Write::Cheat(Cheat::DropTransaction { hash }).into(),
                ))
            }
            Rule::ThenRenewsGenesis => chain.renewed_genesis(moment.now_ms).map(last),
            Rule::AnswersWithHead => Some(Step::Done(Outcome::Transaction(chain.head().hash))),
            Rule::AnswersWithTimeOffset => Some(Step::Done(Outcome::Seconds(time_offset(chain)))),
            _ => None,
        });
        step.unwrap_or_else(|| Step::Done(mined_in(moment.earlier)))
    }

    /// Chooses the interval and the first timestamp of a command that mines.
    fn time_blocks(&self, command: &mut Self, moment: Moment<'_>) -> Result<(), Rejection> {
        let Action::Write(
            Write::Mine {
                count,
                interval_seconds,
                timestamp,
            }
            | Write::MineRange {
                count,
                interval_seconds,
                timestamp,
            },
        ) = &mut command.action
        else {
            return Ok(());
        };
        let settings = moment.chain.settings();
        if self.rules().contains(&Rule::FirstBlockAtOnce) {
            *interval_seconds = (*count > 1).then_some(interval_seconds.unwrap_or(1));
            if *count > 1 && settings.next_block_timestamp.is_none() {
                *timestamp = Some(moment.chain.mining_timestamp(moment.now_ms)?);
            }
        } else if settings.block_timestamp_interval.is_some() {
            interval_seconds.take_if(|seconds| *seconds == 0);
        }
        Ok(())
    }
}

fn cheats_of(command: &mut Command) -> &mut [Cheat] {
    match &mut command.action {
        Action::Write(Write::Cheat(cheat)) => std::slice::from_mut(cheat),
        Action::Extension(Extension::AccountCheats(cheats)) => cheats,
        _ => &mut [],
    }
}

fn mine(count: u64) -> Write {
    Write::Mine {
        count,
        interval_seconds: None,
        timestamp: None,
    }
}

fn check_rising_nonces(chain: &Chain, cheats: &[Cheat]) -> Result<(), Rejection> {
    let mut changed = BTreeMap::new();
    for cheat in cheats {
        let Cheat::SetNonce {
            address,
            nonce: got,
        } = *cheat
        else {
            continue;
        };
        if !chain.pool().is_empty() {
            let reason = "a nonce cannot be set while transactions wait in the pool";
            return Err(Rejection::InvalidTransaction(reason.to_owned()));
        }
        let next = changed
            .insert(address, got)
            .unwrap_or(chain.nonce(address)?);
        if got < next {
            return Err(Rejection::NonceTooLow { next, got });
        }
    }
    Ok(())
}

fn check_later(chain: &Chain, got: u64) -> Result<(), Rejection> {
    let previous = chain.head().header.timestamp;
    if got == previous && !chain.shares_seconds() && !chain.wanted_block_rules(&[]).shares_seconds {
        return Err(Rejection::TimestampInPast { got, previous });
    }
    Ok(())
}

fn add_to_slots(chain: &Chain, cheats: &mut [Cheat]) -> Result<(), Rejection> {
    let mut changed = BTreeMap::new();
    for cheat in cheats {
        if let Cheat::SetStorageAt {
            address,
            slot,
            value,
        } = cheat
        {
            let stored = chain.state().storage(*address, *slot)?;
            let sum = changed.entry((*address, *slot)).or_insert(stored);
            *sum = slot_plus(*sum, *value)?;
            *value = *sum;
        }
    }
    Ok(())
}

fn keep_other_mode(chain: &Chain, cheat: &mut Cheat) {
    let interval_ms = match *cheat {
        Cheat::SetAutomine { enabled: true } => chain.settings().interval_mining_ms,
        Cheat::SetIntervalMining { interval_ms } if chain.settings().automine => interval_ms,
        _ => 0,
    };
    if interval_ms > 0 {
        *cheat = Cheat::SetMixedMining { interval_ms };
    }
}

fn stop_of_one_mode(chain: &Chain) -> Cheat {
    if chain.settings().automine {
        Cheat::SetAutomine { enabled: false }
    } else {
        Cheat::SetIntervalMining { interval_ms: 0 }
    }
}

/// Returns the number of blocks up to the next one that takes a waiting transaction.
fn blocks_for_pool(
    Moment {
        chain,
        now_ms,
        earlier,
        ..
    }: Moment<'_>,
) -> Option<u64> {
    let count = chain.blocks_to_next_transaction(now_ms)?;
    let has_mined = matches!(
        earlier.last()?,
        Session {
            outcome: Outcome::Mined { .. },
            complete: true
        }
    );
    // A transaction that pays the fees can still stay out of all blocks, for example by its size.
    let is_stuck =
        has_mined && chain.head().header.gas_used == 0 && (count == 1 || earlier.len() > 2);
    (!is_stuck).then_some(count)
}

/// Returns the outcome that spans all blocks which the steps have mined.
fn mined_in(steps: &[Session]) -> Outcome {
    let spans = steps.iter().filter_map(|step| match step.outcome {
        Outcome::Mined { first, last } => Some((first, last)),
        _ => None,
    });
    let span = spans.reduce(|(first, _), (_, last)| (first, last));
    span.map_or(Outcome::Done, |(first, last)| Outcome::Mined {
        first,
        last,
    })
}

fn time_offset(chain: &Chain) -> i128 {
    let (settings, head) = (chain.settings(), chain.head());
    match settings.block_timestamp_interval.and(head.increased_to) {
        Some(time) => i128::from(time) - i128::from(head.header.timestamp),
        None => settings.time_offset_seconds,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{command::Growth, spec::Hardfork, testing::spec};

    fn automine_with(rule: Rule) -> Command {
        Command::from(Write::Cheat(Cheat::SetAutomine { enabled: true })).with_rules(vec![rule])
    }

    #[test]
    fn a_rule_on_the_wrong_command_is_refused() {
        let moment = Moment {
            chain: &Chain::genesis(spec(Hardfork::LATEST)).0,
            now_ms: 0,
            request: None,
            earlier: &[],
            is_mined: &|_| false,
        };
        assert!(automine_with(Rule::ThenMinesPool).next_step(moment).is_ok());
        assert!(
            automine_with(Rule::NeedsLaterTimestamp)
                .next_step(moment)
                .is_err()
        );
    }

    #[test]
    fn the_blocks_that_a_rule_mines_count_as_growth() {
        for (rule, growth) in [
            (Rule::ThenMinesPool, Growth::Adds),
            (Rule::ResumesMining, Growth::Adds),
            (Rule::KeepsOtherMiningMode, Growth::Neutral),
        ] {
            assert_eq!(automine_with(rule).growth(), growth);
        }
    }
}
