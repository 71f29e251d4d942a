//! Decides on the receiving node what the leader cannot, because a member runs an older version or
//! the backend is a user's own. Other writes can then come between a decision and its write.

use super::interface::Backend;
use crate::{api::WriteError, router::Router, shared::is_mined};
use praline_chain::{
    Chain, Rejection,
    command::{Command, Extension, Moment, Outcome, Step, Write},
    facts::Certainty,
    memo::part_of,
    session::Session,
};
use praline_types::RequestId;
use std::sync::Arc;

/// Writes the steps of a command one by one. `outdated` has the names of the members that prevent
/// a decision by the leader. `router` estimates gas while a transaction still has its rules.
pub(super) async fn write_steps<B: Backend + ?Sized>(
    backend: &B,
    router: Option<&Router>,
    command: Command,
    request: Option<RequestId>,
    outdated: &[String],
) -> Result<Outcome, WriteError> {
    let write = |command, id| match (command, id) {
        (command, Some(id)) => backend.write_once(command, id),
        (Command::Write(write), None) => backend.write(write),
        (Command::Extension(extension), None) => backend.write_extension(extension),
    };
    let mut earlier = Vec::new();
    loop {
        let (chain, now_ms) = (backend.read().await?, backend.now_ms());
        if let Some(outcome) = request.and_then(|id| chain.sessions().outcome(&id)) {
            return Ok(outcome.clone());
        }
        let step = command.next_step(Moment {
            chain: &chain,
            now_ms,
            request,
            earlier: &earlier,
            is_mined: &|hash| is_mined(Arc::clone(&chain), backend.archive(), hash),
        });
        let refusal = match step {
            Ok(Step::Done(outcome)) => return Ok(outcome),
            Ok(Step::Partial(partial)) => {
                let outcome = write(partial, request.map(|id| part_of(id, earlier.len()))).await?;
                earlier.push(Session {
                    outcome,
                    complete: true,
                });
                continue;
            }
            Ok(Step::Last(last, outcome)) => match apply_send_rules(&chain, &last, now_ms) {
                Ok((mut plain, outbids)) => {
                    if let Some(router) = router.filter(|_| !last.rules().is_empty()) {
                        let ruled = plain.with_rules(last.rules().to_vec());
                        plain = match router.prepared_command(&ruled).await {
                            Err(WriteError::Rejected(Rejection::MissingFacts(keys))) => {
                                backend.fetch_facts(keys, Certainty::Exact).await?;
                                continue;
                            }
                            prepared => prepared?.without_rules(),
                        };
                    }
                    return match write(plain, request).await {
                        Err(WriteError::Rejected(Rejection::ReplacementUnderpriced)) if outbids => {
                            let needed = Command::from(Extension::Replacements(Vec::new()));
                            Err(needed.requirement().rejection(outdated).into())
                        }
                        written => Ok(outcome.unwrap_or(written?)),
                    };
                }
                Err(refusal) => refusal,
            },
            Err(refusal) => refusal,
        };
        match refusal {
            Rejection::MissingFacts(keys) => backend.fetch_facts(keys, Certainty::Exact).await?,
            refusal => return Err(refusal.into()),
        }
    }
}

/// Returns the command without rules, and whether they let it replace a pooled transaction.
fn apply_send_rules(
    chain: &Chain,
    command: &Command,
    now_ms: u64,
) -> Result<(Command, bool), Rejection> {
    let (mut plain, rules, pool) = (command.without_rules(), command.rules(), chain.pool());
    let outbids = match plain.transaction_mut() {
        Some(Write::Transaction(signed)) if !signed.is_deposit() => {
            chain.check_send_rules((signed.sender, &signed.envelope), pool, rules, now_ms)?
        }
        Some(Write::Unsigned(request) | Write::Permitted { request, .. }) => {
            chain.fill_price(request, rules, now_ms);
            // The gas is estimated later, so it cannot break a rule yet.
            let checked = request.clone().gas_limit(request.gas.unwrap_or_default());
            let completed = chain.complete_transaction(checked, pool, rules, now_ms)?;
            chain.check_send_rules((chain.sender_of(request), &completed), pool, rules, now_ms)?
        }
        _ => false,
    };
    Ok((plain, outbids))
}
