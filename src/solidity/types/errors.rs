//! Reads the errors that sources declare.

use super::{Definition, Meaning, NamedTypes};
use alloy_json_abi::{Error, Param};

impl<'a> NamedTypes<'a> {
    /// Returns the errors of all files and contracts whose parameters have known types.
    pub(crate) fn errors(&self) -> Vec<Error> {
        self.all()
            .filter_map(|meaning| self.error(meaning))
            .collect()
    }

    /// Returns the error that a declaration is, if its parameters have known types.
    pub(crate) fn error(&self, (name, (scope, definition)): Meaning<'_, 'a>) -> Option<Error> {
        let Definition::Error(parameters) = definition else {
            return None;
        };
        let parameter = |words: &Vec<&'a str>| {
            self.resolve(words, *scope).or_else(|| {
                let (name, kind) = words.split_last()?;
                Some(Param {
                    name: (*name).to_owned(),
                    ..self.resolve(kind, *scope)?
                })
            })
        };
        Some(Error {
            name: name.to_owned(),
            inputs: parameters.iter().map(parameter).collect::<Option<_>>()?,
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
        let errors = NamedTypes::new(vec![&source], &[]).errors();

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
