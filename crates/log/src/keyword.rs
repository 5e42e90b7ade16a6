//! Defines [`keyword_enum!`](crate::keyword_enum), which declares an enum whose variants have names in rules and reports.

/// Declares an enum whose variants convert to and from their names in kebab case, with `as_str`, `Display`, `FromStr`,
/// `strum::VariantNames`, serde and a JSON schema. The calling crate must depend on `strum`, `serde` and `schemars`.
///
/// Start with `@case "snake_case"` for names in another case. Start with `@open` if a variant marked
/// `#[strum(default, transparent)]` keeps an unknown keyword; such an enum is not `Copy` and has no list of names.
#[macro_export]
macro_rules! keyword_enum {
    (@open $(#[$attribute:meta])* $visibility:vis enum $name:ident $variants:tt) => {
        $crate::keyword_enum! {
            @declare "kebab-case" [strum::AsRefStr] $(#[$attribute])* $visibility enum $name $variants
        }

        impl $name {
            /// Returns the name that rules and reports use for this value.
            pub fn as_str(&self) -> &str {
                self.as_ref()
            }
        }
    };
    (@case $case:tt $(#[$attribute:meta])* $visibility:vis enum $name:ident $variants:tt) => {
        $crate::keyword_enum! {
            @declare $case [Copy, strum::IntoStaticStr, strum::VariantNames]
            $(#[$attribute])* $visibility enum $name $variants
        }

        impl $name {
            /// Returns the name that rules and reports use for this value.
            pub fn as_str(self) -> &'static str {
                self.into()
            }
        }
    };
    (@declare $case:tt [$($derive:path),*] $(#[$attribute:meta])* $visibility:vis enum $name:ident $variants:tt) => {
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::Display, strum::EnumString, $($derive),*)]
        #[derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[strum(serialize_all = $case)]
        #[serde(rename_all = $case)]
        $(#[$attribute])*
        $visibility enum $name $variants
    };
    ($(#[$attribute:meta])* $visibility:vis enum $name:ident $variants:tt) => {
        $crate::keyword_enum! { @case "kebab-case" $(#[$attribute])* $visibility enum $name $variants }
    };
}
