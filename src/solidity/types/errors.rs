//! Reads the errors that sources declare.

use super::{NameScope, NamedTypes};
use crate::syntax::{Declaration, Syntax, Tokens};
use alloy_json_abi::{Error, Param};

impl<'a> NamedTypes<'a> {
    /// Returns the errors of all files and contracts whose parameters have known types.
    pub(crate) fn errors(&self) -> Vec<Error> {
        let mut errors = Vec::new();
        for source in self.sources() {
            let syntax = Syntax::new(&source.text);
            let mut bodies = vec![(None, syntax.all())];
            for declaration in syntax.declarations(syntax.all()) {
                if let Declaration::Contract(header, keyword) = declaration {
                    bodies.push((Some(syntax.word(keyword + 1)), syntax.inside(header.end)));
                }
            }

            for (contract, body) in bodies {
                let scope = NameScope { source, contract };
                for at in syntax.outer(body) {
                    if syntax.word(at) == "error" && syntax.word(at + 2) == "(" {
                        errors.extend(self.error(&syntax, at, scope));
                    }
                }
            }
        }
        errors
    }

    fn error(&self, syntax: &Syntax<'a>, keyword: usize, scope: NameScope<'a>) -> Option<Error> {
        let parameter = |tokens: Tokens| {
            let words: Vec<_> = tokens.map(|at| syntax.word(at)).collect();
            self.resolve(&words, scope).or_else(|| {
                let (name, kind) = words.split_last()?;
                Some(Param {
                    name: (*name).to_owned(),
                    ..self.resolve(kind, scope)?
                })
            })
        };
        let parameters = syntax.items(syntax.inside(keyword + 2));
        Some(Error {
            name: syntax.word(keyword + 1).to_owned(),
            inputs: parameters
                .into_iter()
                .map(parameter)
                .collect::<Option<_>>()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outline::Source;

    #[test]
    fn errors_of_files_libraries_and_interfaces_have_the_types_of_the_abi() {
        let text = "type Fee is uint24;
            error Free(Fee fee, address payable, address payable to);
            // error Old();
            library Hooks { struct Key { uint a; IPool pool; } error Invalid(Key[] keys); }
            interface IPool { error Locked(); error Odd(Unknown value); function error(uint a); }";
        let source = Source::new("Pool.sol", text.to_owned());
        let errors = NamedTypes::new(vec![&source]).errors();

        let signatures: Vec<_> = errors.iter().map(Error::signature).collect();
        assert_eq!(
            signatures,
            [
                "Free(uint24,address,address)",
                "Invalid((uint256,address)[])",
                "Locked()"
            ]
        );
        let names: Vec<_> = errors[0].inputs.iter().map(|input| &input.name).collect();
        assert_eq!(names, ["fee", "", "to"]);
    }
}
