//! Resolves the constants and the errors with which statements revert.

use super::Names;
use crate::{
    coverage::flow::{Reason, last_name, words_of},
    types::{Definition, NameScope},
};
use alloy::dyn_abi::Specifier as _;

impl<'a> Names<'a> {
    /// Returns the steps whose revert data is known, each with that data's reason.
    pub(in crate::coverage) fn reasons(&self) -> Vec<(usize, Reason)> {
        let mut reasons = Vec::new();
        for (number, file) in self.files.iter().enumerate() {
            for (index, node) in file.source.flow().nodes.iter().enumerate() {
                let scope = self.scope_of(number, node.contract.map(|contract| (number, contract)));
                let reason = node
                    .reason
                    .as_ref()
                    .and_then(|written| self.reason(written, scope));
                reasons.extend(reason.map(|reason| (self.offsets[number] + index, reason)));
            }
        }
        reasons
    }

    fn reason(&self, written: &'a Reason, user: NameScope<'a>) -> Option<Reason> {
        Some(match written {
            Reason::Constant(path) => Reason::Text(self.text_of(path, user)?.to_owned()),
            Reason::Named(path) => Reason::Named(
                self.signature_among_namesakes(path, user)
                    .unwrap_or_else(|| self.original(path, user).to_owned()),
            ),
            Reason::Labelled(path, text) => {
                Reason::Labelled(self.original(path, user).to_owned(), text.clone())
            }
            other => other.clone(),
        })
    }

    /// Returns the value of a constant that is a string without escapes.
    fn text_of(&self, path: &'a str, user: NameScope<'a>) -> Option<&'a str> {
        let (_, (_, Definition::Constant(words))) = self.types.find(&words_of(path), user)? else {
            return None;
        };
        let [word] = words[..] else {
            return None;
        };
        let text = word.strip_prefix(['"', '\''])?.strip_suffix(['"', '\''])?;
        (!text.contains('\\')).then_some(text)
    }

    fn original(&self, path: &'a str, user: NameScope<'a>) -> &'a str {
        let meanings = self.types.meanings(&words_of(path), user);
        meanings.first().map_or(last_name(path), |(name, _)| name)
    }

    /// Returns the signature of an error whose name does not tell it from another one.
    fn signature_among_namesakes(&self, path: &'a str, user: NameScope<'a>) -> Option<String> {
        let meaning = self.types.find(&words_of(path), user)?;
        let namesakes = self.types.named(meaning.0);
        namesakes
            .filter(|(_, definition)| matches!(definition, Definition::Error(_)))
            .nth(1)?;

        // The length of an array may be an expression, which a signature must not contain.
        let error = self.types.error(meaning)?;
        error.resolve().is_ok().then(|| error.signature())
    }
}
