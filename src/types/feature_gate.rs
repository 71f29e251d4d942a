//! Lets a crate depend on the features of another one, which `cfg` cannot test.

/// Defines the macro `$name`. It keeps an item if the crate that calls `feature_gate!` has the feature, and drops it
/// otherwise. `praline` lists the optional items of the other crates with these macros.
#[macro_export]
#[doc(hidden)]
macro_rules! feature_gate {
    ($name:ident, $feature:tt) => {
        #[cfg(feature = $feature)]
        #[macro_export]
        #[doc(hidden)]
        macro_rules! $name {
            ($item:item) => {
                $item
            };
        }

        #[cfg(not(feature = $feature))]
        #[macro_export]
        #[doc(hidden)]
        macro_rules! $name {
            ($item:item) => {};
        }
    };
}

feature_gate!(if_failpoints, "failpoints");
