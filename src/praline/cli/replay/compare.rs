//! `praline replay --compare`: prints what another hardfork does to a chain's transactions.

use super::{CliError, FLUSH_LIMIT, ReplayFlags};
use crate::{
    node::offline::replay::{
        ReplayError, ReplayStart, StoppedNode,
        rehearsal::{self, Finding, Rehearsal},
    },
    telemetry::{Format, Printer, Target},
};
use alloy::consensus::Transaction as _;
use praline_chain::{
    evm::trace::rehearsal::{Call, Change, Comparison, Ending, Outcome},
    spec::Hardfork,
};
use praline_rpc::ContractNames;
use serde_json::{Value, json};

pub(super) fn run(
    flags: &ReplayFlags,
    node: Option<&StoppedNode>,
    hardfork: Hardfork,
    printer: &Printer,
) -> Result<(), CliError> {
    let names = flags.artifacts.as_deref().map(ContractNames::read);
    if names.as_ref().is_some_and(ContractNames::is_empty) {
        return Err(CliError::Flag {
            flag: "--artifacts",
            reason: "the directory has no artifacts; name Foundry's out/ or Hardhat's artifacts/"
                .to_owned(),
        });
    }
    let comparison = Comparison {
        before: flags.baseline,
        after: hardfork,
    };
    let rehearsal = match node {
        Some(node) => rehearsal::of_node(node, flags.to, comparison, printer)?,
        None => rehearsal::of_file(&flags.path, flags.to, comparison, printer)?,
    };
    if let ReplayStart::Checkpoint(index) = rehearsal.beginning {
        printer.warning(&format!(
            "the log before entry {index} was purged, so transactions that were reverted before it are not compared; \
             raise `snapshot_interval_entries` in `[storage]` to keep them"
        ));
    }
    let names = names.unwrap_or_default();
    let is_json = printer.format() == Format::Json;
    let print = |text: String| {
        printer.print(Target::Stdout, text);
        printer.flush(FLUSH_LIMIT);
    };
    for finding in &rehearsal.findings {
        print(if is_json {
            as_json(finding, &names).to_string()
        } else {
            as_text(finding, &names)
        });
    }
    let counts = Counts::of(&rehearsal);
    print(if is_json {
        counts.as_json(comparison).to_string()
    } else {
        counts.as_text(hardfork)
    });
    match counts.breaks {
        0 => Ok(()),
        count => Err(ReplayError::Breaks { count, hardfork }.into()),
    }
}

/// The numbers of transactions.
#[derive(Default)]
struct Counts {
    all: usize,
    breaks: usize,
    /// Those among `breaks` that no gas limit fixes.
    hopeless: usize,
    differs: usize,
    unknown: usize,
}

impl Counts {
    fn of(rehearsal: &Rehearsal) -> Self {
        let mut counts = Self {
            all: rehearsal.transactions,
            ..Self::default()
        };
        for finding in &rehearsal.findings {
            match &finding.change {
                Change::Breaks { enough_gas, .. } => {
                    counts.breaks += 1;
                    counts.hopeless += usize::from(enough_gas.is_none());
                }
                Change::Differs { .. } => counts.differs += 1,
                Change::Unknown(_) => counts.unknown += 1,
            }
        }
        counts
    }

    fn as_text(&self, hardfork: Hardfork) -> String {
        let Self {
            all,
            breaks,
            hopeless,
            differs,
            unknown,
        } = self;
        format!(
            "Transactions under {}: {all} in all, {} the same, {breaks} broken ({hopeless} with any gas limit), {differs} \
             different, {unknown} unknown",
            hardfork.name(),
            all - breaks - differs - unknown,
        )
    }

    fn as_json(&self, comparison: Comparison) -> Value {
        json!({
            "event": "compared", "hardfork": comparison.after.name(), "baseline": comparison.before.map(Hardfork::name),
            "transactions": self.all, "breaks": self.breaks, "breaksWithAnyGasLimit": self.hopeless,
            "differs": self.differs, "unknown": self.unknown,
        })
    }
}

fn as_text(finding: &Finding, names: &ContractNames) -> String {
    let gas_limit = finding.transaction.envelope.gas_limit();
    let title = |word: &str| {
        format!(
            "{word} {} (block {}, gas limit {gas_limit})",
            finding.transaction.hash(),
            finding.block
        )
    };
    let runs = |before: &Outcome, after: &Outcome| {
        [("before", before), ("after ", after)]
            .map(|(word, outcome)| format!("{word}  {}", outcome_text(outcome)))
    };
    let mut lines = Vec::new();
    match &finding.change {
        Change::Breaks {
            before,
            after,
            calls,
            enough_gas,
            execution_cap,
        } => {
            lines.push(title("breaks"));
            lines.extend(runs(before, after));
            let mut outwards = calls.iter().rev();
            lines.extend(outwards.next().map(|call| {
                let verb = if call.is_out_of_gas {
                    "runs out of"
                } else {
                    "fails with"
                };
                format!(
                    "call    {} {verb} its {} gas",
                    call_name(call, names),
                    call.gas
                )
            }));
            lines.extend(
                outwards.map(|call| format!("        called by {}", call_name(call, names))),
            );
            lines.push(match enough_gas {
                None => "fix     no gas limit would do".to_owned(),
                Some(gas) if gas > execution_cap => {
                    format!("fix     a gas limit of {gas} would do: gas above {execution_cap} is a reservoir for new state")
                }
                Some(gas) => format!("fix     a gas limit of {gas} would do"),
            });
        }
        Change::Differs {
            before,
            after,
            part,
        } => {
            lines.push(format!("{} in its {part}", title("differs")));
            lines.extend(runs(before, after));
        }
        Change::Unknown(reason) => lines.extend([title("unknown"), reason.clone()]),
    }
    lines.join("\n  ")
}

fn outcome_text(Outcome { ending, gas_used }: &Outcome) -> String {
    match ending {
        Ending::Success => format!("succeeds with {gas_used} gas"),
        Ending::Revert(reason) => format!("reverts with {gas_used} gas: {reason}"),
        Ending::Halt(reason) => format!("fails with {gas_used} gas: {reason}"),
        Ending::Invalid(reason) => format!("is invalid: {reason}"),
    }
}

/// Returns `Vault.take(uint256) at 0x…`, or as much of it as is known.
fn call_name(call: &Call, names: &ContractNames) -> String {
    let contract = names.contract(&call.code, call.to.is_none());
    let Some(to) = call.to else {
        return format!("new {}", contract.unwrap_or("contract"));
    };
    let function = call.selector.map(|selector| {
        names
            .function(selector)
            .map_or_else(|| selector.to_string(), str::to_owned)
    });
    match (contract, function) {
        (Some(contract), Some(function)) => format!("{contract}.{function} at {to}"),
        (Some(contract), None) => format!("{contract} at {to}"),
        (None, Some(function)) => format!("{function} at {to}"),
        (None, None) => to.to_string(),
    }
}

fn as_json(finding: &Finding, names: &ContractNames) -> Value {
    let mut object = match &finding.change {
        Change::Breaks {
            before,
            after,
            calls,
            enough_gas,
            ..
        } => json!({
            "event": "breaks", "before": outcome_json(before), "after": outcome_json(after), "enoughGasLimit": enough_gas,
            "calls": calls.iter().map(|call| call_json(call, names)).collect::<Vec<_>>(),
        }),
        Change::Differs {
            before,
            after,
            part,
        } => {
            json!({"event": "differs", "before": outcome_json(before), "after": outcome_json(after), "part": part})
        }
        Change::Unknown(reason) => json!({"event": "unknown", "reason": reason}),
    };
    object["hash"] = json!(finding.transaction.hash());
    object["block"] = json!(finding.block);
    object["gasLimit"] = json!(finding.transaction.envelope.gas_limit());
    object
}

fn outcome_json(outcome: &Outcome) -> Value {
    let (status, reason) = match &outcome.ending {
        Ending::Success => ("success", None),
        Ending::Revert(reason) => ("revert", Some(reason)),
        Ending::Halt(reason) => ("halt", Some(reason)),
        Ending::Invalid(reason) => ("invalid", Some(reason)),
    };
    json!({"status": status, "reason": reason, "gasUsed": outcome.gas_used})
}

fn call_json(call: &Call, names: &ContractNames) -> Value {
    json!({
        "to": call.to, "selector": call.selector, "gas": call.gas, "outOfGas": call.is_out_of_gas,
        "contract": names.contract(&call.code, call.to.is_none()),
        "function": call.selector.and_then(|selector| names.function(selector)),
    })
}
