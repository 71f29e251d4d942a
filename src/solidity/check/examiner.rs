//! Collects what one frame contributes to the explanation of a failure.

use super::{
    Callers, Check, Site, Surroundings, branches, culprit, names, operands, table, terms,
    verdict::{self, Source},
};
use crate::code_map::Span;
use praline_chain::evm::trace::failed_run::Frame;

/// What one frame contributes to an explanation.
#[derive(Default)]
pub(crate) struct Findings<'a> {
    /// The check that has failed.
    pub(crate) check: Option<Check>,
    /// The `if` statements around that check, the innermost first.
    pub(crate) enclosing: Vec<Check>,
    /// The branches that have chosen what it tests, each with its place in the source.
    pub(crate) choices: Vec<(Option<Span<'a>>, Check)>,
    /// The inner failure that has caused all that.
    pub(crate) culprit: Option<&'a Frame>,
    /// Or else the index of the call that has returned the tested word, and the offset of that
    /// word.
    pub(crate) result: Option<(usize, usize)>,
}

/// Examines one frame of a failed run.
pub(crate) struct Examiner<'a, 'e, 'n> {
    pub(crate) site: Site<'a>,
    pub(crate) callers: &'e Callers<'e>,
    pub(crate) caught: &'a [Frame],
    pub(crate) surroundings: Surroundings<'e, 'n>,
}

impl<'a> Examiner<'a, '_, '_> {
    /// Explains the frame in which a failure began.
    pub(crate) fn failure(&self) -> Findings<'a> {
        let site = &self.site;
        let decision = site.decision();
        let mut findings = Findings {
            culprit: culprit::find(site, decision.as_ref(), self.caught),
            check: culprit::missing_function(site),
            ..Findings::default()
        };
        if findings.check.is_some() {
            return findings;
        }
        let Some(decision) = decision else {
            return findings;
        };

        // Without a statement, the values would only be the plumbing around the inner call.
        let terms = &mut terms::Terms::new(site);
        if findings.culprit.is_none() || decision.statement.is_some() {
            let listed = self.list(&decision, &operands::of(site, &decision, terms));
            findings.check = Some(listed).filter(|check| !check.values.is_empty());
        }
        if findings.culprit.is_some() || site.panic().is_some() {
            return findings;
        }

        for guard in site.enclosing(&decision) {
            let mut all = operands::of(site, &guard, terms);
            for operands in &mut all {
                operands.terms.retain(|(term, _)| !term.is_constant);
            }
            let mut listed = self.list(&guard, &all);
            let shown = findings.check.iter().chain(&findings.enclosing);
            listed.leave_out(shown);
            findings.enclosing.push(listed);
        }
        let source = verdict::behind_jump(site, terms, decision.jump);
        // The check has the jumps of a function that its condition calls among its own.
        if !matches!(source, Some(Source::Jump(jump)) if site.earlier_parts(&decision, true).contains(&jump)
            && findings.check.as_ref().is_some_and(Check::has_named_value))
        {
            self.follow(source, terms, &mut findings);
        }
        findings
    }

    /// Explains the word at an offset of what a successful frame has returned.
    pub(crate) fn result(&self, offset: usize) -> Findings<'a> {
        let mut findings = Findings::default();
        let terms = &mut terms::Terms::new(&self.site);
        let source = verdict::behind_result(&self.site, terms, offset);
        self.follow(source, terms, &mut findings);
        findings
    }

    fn follow(
        &self,
        source: Option<Source>,
        terms: &mut terms::Terms<'_>,
        findings: &mut Findings<'a>,
    ) {
        let site = &self.site;
        let (index, decision, operands) = match source {
            None => return,
            Some(Source::Call(call, offset)) => return findings.result = Some((call, offset)),
            Some(Source::Failure(call)) => {
                let caller = Some((site.frame.invocation.numbers.start, call));
                let mut caught = self.caught.iter();
                return findings.culprit = caught.find(|inner| inner.invocation.caller == caller);
            }
            Some(Source::Comparison(result)) => (
                result.index,
                site.returned_at(result.index),
                operands::of_result(site, &result),
            ),
            Some(Source::Jump(jump)) => {
                let decision = site.choice_at(jump);
                findings.culprit = culprit::find(site, Some(&decision), self.caught);
                if findings.culprit.is_none()
                    && let Some(Source::Call(call, offset)) =
                        verdict::behind_jump(site, terms, jump)
                {
                    findings.result = Some((call, offset));
                }
                let operands = operands::of(site, &decision, terms);
                (jump, decision, operands)
            }
        };

        let listed = self.list(&decision, &operands);
        if listed.has_named_value() {
            let span = if decision.statement.is_some() {
                site.span_of(index)
            } else {
                None
            };
            findings.choices.push((span.cloned(), listed));
        }
    }

    fn list(&self, decision: &branches::Decision<'_>, all: &[operands::Operands]) -> Check {
        let names = names::Names::new(&self.site, self.callers, self.surroundings.names);
        let mut table = table::Table::new(&self.site, names, self.surroundings);
        for operands in all {
            table.add_operands(operands, decision.statement.as_deref().unwrap_or_default());
        }
        table.into_check(decision)
    }
}
