//! Applies flags as config keys, before the file's table is deserialized.

use super::{
    document::{Document, Key},
    error::{ConfigError, Place, Problem},
    file::File,
    parent::Parent,
    process::DisplayConfig,
};
use praline_rpc::Persona;
use std::path::Path;
use toml::{Table, Value};

/// The keys that flags and environment variables set. The last value of a key counts.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Settings {
    list: Vec<Setting>,
    pub(crate) parent: Parent,
}

impl FromIterator<Setting> for Settings {
    fn from_iter<I: IntoIterator<Item = Setting>>(list: I) -> Self {
        Self {
            list: list.into_iter().collect(),
            parent: Parent::default(),
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
struct Setting {
    table: &'static str,
    /// An empty name means the whole table.
    name: &'static str,
    /// `None` removes the key.
    value: Option<Value>,
    flag: &'static str,
    is_from_environment: bool,
}

/// The keys with paths that are relative to the file.
const PATHS: [(&str, &str); 13] = [
    ("chain", "genesis_file"),
    ("storage", "data_dir"),
    ("files", "state"),
    ("files", "load_state"),
    ("files", "dump_state"),
    ("files", "fork_facts"),
    ("files", "import_chain"),
    ("files", "config_out"),
    ("files", "account_keys"),
    ("files", "artifacts"),
    ("measure", "coverage"),
    ("measure", "gas_report"),
    ("display", "log_file"),
];

/// The keys of `[chain]` that a genesis file also has. The genesis file takes precedence over the config, and flags
/// over both.
const OF_GENESIS_FILE: [&str; 11] = [
    "chain_id",
    "network_id",
    "hardfork",
    "gas_limit",
    "base_fee",
    "genesis_timestamp",
    "genesis_number",
    "coinbase",
    "extra_data",
    "difficulty",
    "create2_deployer",
];

impl Settings {
    /// Sets a key (`chain.chain_id`), or removes it. Errors name the `flag`.
    pub(crate) fn set(&mut self, key: &'static str, value: Option<Value>, flag: &'static str) {
        let (table, name) = key.split_once('.').unwrap_or((key, ""));
        self.list.push(Setting {
            table,
            name,
            value,
            flag,
            is_from_environment: false,
        });
    }

    /// Notes that the keys which `flag` has set so far come from its environment variable.
    pub(crate) fn mark_environment(&mut self, flag: &str) {
        for setting in self.list.iter_mut().filter(|setting| setting.flag == flag) {
            setting.is_from_environment = true;
        }
    }

    /// Removes a key from the file, and keeps the value that another flag or a variable gives it.
    pub(crate) fn remove_from_file(&mut self, key: &'static str, flag: &'static str) {
        self.set(key, None, flag);
        self.list.rotate_right(1);
    }

    /// Sets a key from the text of a flag, as a number or boolean if the key accepts no text.
    pub(crate) fn set_text(&mut self, key: &'static str, text: &str, flag: &'static str) {
        let number = match text.strip_prefix("0x") {
            Some(digits) => i128::from_str_radix(digits, 16),
            None => text.parse(),
        };
        let truth = text.parse().ok().map(Value::Boolean);
        let text = Value::String(text.to_owned());
        let fits = |value: &Value| {
            let mut single = Self::default();
            single.set(key, Some(value.clone()), flag);
            single.as_file().is_ok()
        };
        // Users write `u64::MAX` for "no limit", but TOML integers are `i64`. So a larger number is clamped, unless
        // the key accepts text.
        let number = number.ok().and_then(|number| match i64::try_from(number) {
            Err(_) if u64::try_from(number).is_ok() && !fits(&"1".into()) => Some(i64::MAX),
            exact => exact.ok(),
        });
        let number = number.map(Value::Integer);
        let other = [number, truth].into_iter().flatten().find(fits);
        let value = if fits(&text) {
            text
        } else {
            other.unwrap_or(text)
        };
        self.set(key, Some(value), flag);
    }

    /// Returns the setting that gives a key its value.
    fn deciding(&self, key: &str) -> Option<&Setting> {
        let key = key.split_once('.').unwrap_or((key, ""));
        let mut settings = self.list.iter();
        let last = settings.rfind(|setting| (setting.table, setting.name) == key)?;
        last.value.is_some().then_some(last)
    }

    /// Returns the value that a key gets.
    pub(crate) fn get(&self, key: &str) -> Option<&Value> {
        self.deciding(key)?.value.as_ref()
    }

    /// Returns the flag that sets a key.
    pub(crate) fn flag_of(&self, key: &str) -> Option<&'static str> {
        Some(self.deciding(key)?.flag)
    }

    /// Returns whether the command line or a program's options set a key.
    pub(super) fn is_argument(&self, key: &str) -> bool {
        self.deciding(key)
            .is_some_and(|setting| !setting.is_from_environment)
    }

    /// Reads a config that has only these keys.
    fn as_file(&self) -> Result<File, toml::de::Error> {
        self.laid_over(Table::new()).try_into()
    }

    /// Returns a table with these keys in place of its own.
    pub(super) fn laid_over(&self, mut table: Table) -> Table {
        for setting in &self.list {
            setting.lay_over(&mut table);
        }
        table
    }

    /// Returns the settings of the output, as far as these keys are valid.
    pub(crate) fn display(&self) -> DisplayConfig {
        let own = self
            .list
            .iter()
            .filter(|setting| setting.table == "display");
        let display = own.cloned().collect::<Self>().as_file();
        display.map_or_default(|file| file.display)
    }

    /// Reads a file with these keys in place of its own. The file's paths are relative to `dir`.
    pub(super) fn over(&self, document: &Document, dir: &Path) -> Result<File, ConfigError> {
        let mut table = document.table()?;
        for (section, name) in PATHS {
            if let Some(Value::String(path)) = table
                .get_mut(section)
                .and_then(|section| section.get_mut(name))
                && !(path.is_empty() && (name == "artifacts" || section == "measure"))
            {
                *path = dir.join(&*path).display().to_string();
            }
        }
        let sets_genesis =
            |setting: &Setting| (setting.table, setting.name) == ("chain", "genesis_file");
        if let Some(Value::Table(chain)) = table.get_mut("chain")
            && (chain.contains_key("genesis_file") || self.list.iter().any(sets_genesis))
        {
            chain.retain(|name, _| !OF_GENESIS_FILE.contains(&name));
        }
        let mut table = self.laid_over(table);
        add_defaults_of_like(&mut table);
        table
            .try_into()
            .map_err(|error| self.explain(document, &error))
    }

    /// Returns the error for an unreadable value, with its line or flag.
    fn explain(&self, document: &Document, error: &toml::de::Error) -> ConfigError {
        if let Err(error) = document.read() {
            return error;
        }
        let wrong = self.list.iter().find_map(|setting| {
            let error = Self::from_iter([setting.clone()]).as_file().err()?;
            Some((Place::Flag(setting.flag), error.message().to_owned()))
        });
        let (place, message) = wrong.unwrap_or_else(|| {
            let place = document.place(Key::of("", ""));
            (place, error.message().to_owned())
        });
        let problem = Problem::Type(message);
        ConfigError::Invalid { place, problem }
    }
}

/// Returns the node that `server.like` names.
fn persona_in(table: &Table) -> Option<&'static Persona> {
    Persona::named(table.get("server")?.get("like")?.as_str()?)
}

/// Sets the keys that have no value to the defaults of the node that `server.like` names.
fn add_defaults_of_like(table: &mut Table) {
    let value = |section: &str, name: &str| table.get(section)?.get(name).cloned();
    // A wrong name is reported with all other values.
    let Some(persona) = persona_in(table) else {
        return;
    };
    let mut defaults = Settings::default();
    for (key, text) in persona.all_defaults() {
        defaults.set_text(key, text, "--like");
    }
    let is_fork = ["url", "url_file"]
        .iter()
        .any(|key| value("fork", key).is_some());
    defaults.list.retain(|setting| {
        let is_replaced = match setting.table {
            // A fork needs the upstream hardfork, because the contracts there use newer opcodes.
            "chain" if setting.name == "hardfork" && is_fork => true,
            "server" if setting.name == "vm_errors_on_rpc_response" => {
                value("server", "throw_on_transaction_failures").is_some()
            }
            "chain" => {
                value("chain", "genesis_file").is_some() && OF_GENESIS_FILE.contains(&setting.name)
            }
            "fork"
                if setting.name == "own_chain_id"
                    && value("fork", "keep_chain_id") == Some(true.into()) =>
            {
                true
            }
            "fork" => value("chain", setting.name.trim_start_matches("own_")).is_some(),
            // The section would add the accounts of a mnemonic to the listed ones.
            "accounts" => table.contains_key("account") && !table.contains_key("accounts"),
            _ => false,
        };
        !is_replaced && value(setting.table, setting.name).is_none()
    });
    for setting in &defaults.list {
        setting.lay_over(table);
    }
}

impl Setting {
    fn lay_over(&self, table: &mut Table) {
        let (table, name) = if self.name.is_empty() {
            (table, self.table)
        } else {
            let section = table.entry(self.table);
            match section.or_insert_with(|| Value::Table(Table::new())) {
                Value::Table(section) => (section, self.name),
                // The file has a value of another type, which is reported later.
                _ => return,
            }
        };
        match &self.value {
            Some(value) => table.insert(name.to_owned(), value.clone()),
            None => table.remove(name),
        };
    }
}

/// The sources of a config's values.
#[derive(Debug)]
pub(super) struct Provenance<'a> {
    pub(super) document: &'a Document,
    pub(super) settings: &'a Settings,
}

impl Provenance<'_> {
    /// Creates an error for the value of `key`, with its flag or its line.
    pub(super) fn invalid(&self, key: Key, problem: Problem) -> ConfigError {
        let sets = |setting: &&Setting| {
            setting.value.is_some()
                && setting.table == key.table
                && (setting.name == key.name || setting.name.is_empty())
        };
        let setting = self.settings.list.iter().rev().find(sets);
        let place = match setting {
            Some(setting) => Place::Flag(setting.flag),
            None => self.document.place(key),
        };
        ConfigError::Invalid { place, problem }
    }
}

#[cfg(test)]
impl<const N: usize> From<[(&'static str, &'static str); N]> for Settings {
    fn from(pairs: [(&'static str, &'static str); N]) -> Self {
        let mut settings = Self::default();
        for (key, text) in pairs {
            settings.set_text(key, text, "--flag");
        }
        settings
    }
}
