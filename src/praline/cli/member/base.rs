//! Writes the config of a new member from a local config, the asked node's keys and the cluster's identity.

use super::{CliError, MemberError};
use crate::{
    api::{Identity, Member},
    config::{BUILTIN_CONFIG, Config, DEFAULT_CONFIG_PATH, Settings, owners::Owner},
    node::continues_first_rules,
};
use std::path::{Path, PathBuf};
use toml::{Table, Value as Toml};

/// The local config, which is the base of the new machine's.
#[derive(Debug)]
pub(super) struct Base {
    pub(super) name: String,
    pub(super) file: Option<PathBuf>,
    pub(super) table: Table,
    /// Whether the user has named the file. Otherwise it says nothing about the cluster.
    pub(super) is_named: bool,
}

impl Base {
    /// Reads the given file, or the default one.
    pub(super) fn load(path: Option<&Path>) -> Result<Self, MemberError> {
        let default = Path::new(DEFAULT_CONFIG_PATH);
        let file = path
            .or_else(|| default.exists().then_some(default))
            .map(Path::to_owned);
        let text = match &file {
            None => BUILTIN_CONFIG.to_owned(),
            Some(path) => crate::config::text::read(path).map_err(|source| MemberError::Read {
                path: path.clone(),
                source,
            })?,
        };
        Ok(Self {
            name: file.as_ref().map_or_else(
                || "the built-in config".to_owned(),
                |path| format!("`{}`", path.display()),
            ),
            table: text.parse().map_err(|source| MemberError::Toml {
                path: file.clone().unwrap_or_default(),
                source,
            })?,
            file,
            is_named: path.is_some(),
        })
    }

    /// Checks that the cluster began with this config, or can continue with it.
    pub(super) fn check(
        &self,
        identity: &Identity,
        members: &[Member],
        url: &str,
    ) -> Result<(), CliError> {
        let text =
            toml::to_string(&self.joined(identity, members, None)).map_err(MemberError::from)?;
        let config = Config::parse(&text, self.file.as_deref(), &Settings::default())?;
        if config.cluster_id() == identity.cluster_id || continues_first_rules(&config) {
            return Ok(());
        }
        Err(MemberError::OtherConfig {
            url: url.to_owned(),
            config: self.name.clone(),
        }
        .into())
    }

    /// Returns the config of the member `name`.
    pub(super) fn render(
        &self,
        identity: &Identity,
        members: &[Member],
        name: &str,
        key_file: &Path,
    ) -> Result<String, MemberError> {
        let mut table = self.joined(identity, members, Some((name, key_file)));
        let own = members.iter().find(|member| member.name == name);
        let host = own.and_then(|own| {
            Some(
                own.peer_address
                    .rsplit_once(':')?
                    .0
                    .trim_matches(['[', ']']),
            )
        });
        if let Some(host) = host.filter(|host| !praline_types::is_loopback_host(host)) {
            set(
                &mut table,
                "peers",
                "host",
                if host.contains(':') { "::" } else { "0.0.0.0" }.into(),
            );
        }
        let genesis = table
            .get("chain")
            .and_then(|chain| chain.get("genesis_file"))
            .and_then(Toml::as_str)
            .map(|path| format!("# It needs `{path}` of the cluster's machines beside it.\n"));
        let unknown = "# The node has not told its access rules and its pruning: add `anonymous` and `keep_history` as the others have them.\n";
        Ok(format!(
            "# The config of {name}, made by `praline member add`: start it with `praline node --config FILE --node {name}`,\n\
             # with its key file beside this file (mode 0600).\n{}{}\n{}",
            if identity.config.is_empty() {
                unknown
            } else {
                ""
            },
            genesis.unwrap_or_default(),
            toml::to_string(&table)?
        ))
    }

    /// Returns the config with the asked node's keys, and without the settings that the new member gets from the log.
    fn with_keys_of_node(&self, identity: &Identity) -> Table {
        let (mut table, is_logged) = (self.table.clone(), identity.settings.is_some());
        if is_logged && !self.is_named {
            let is_own = |section: &str, key: &str| {
                matches!(Owner::of(section, key), Some(Owner::Member(_)))
            };
            table.retain(|section, content| match content.as_table_mut() {
                Some(keys) => {
                    keys.retain(|key, _| is_own(section, key));
                    !keys.is_empty()
                }
                None => is_own(section, ""),
            });
        }
        for (key, value) in identity
            .member_config
            .iter()
            .flatten()
            .chain(&identity.config)
        {
            let (section, key) = key.split_once('.').unwrap_or_default();
            match (Owner::of(section, key), Toml::try_from(value)) {
                (Some(Owner::Log), _) if is_logged => {}
                (Some(Owner::Genesis), _) if self.is_named => {}
                // A newer node may have keys that this version refuses.
                (None, _) => {}
                (_, Ok(value)) => set(&mut table, section, key, value),
                (_, Err(_)) => drop(
                    table
                        .get_mut(section)
                        .and_then(Toml::as_table_mut)
                        .map(|section| section.remove(key)),
                ),
            }
        }
        table
    }

    /// Returns the config with the cluster's members and identity. `own` is the member for this config, with its key
    /// file.
    fn joined(&self, identity: &Identity, members: &[Member], own: Option<(&str, &Path)>) -> Table {
        let mut table = self.with_keys_of_node(identity);
        let founders = Toml::from(identity.founders.to_string());
        set(&mut table, "cluster", "founders", founders);
        if let Some(rules) = &identity.first_rules {
            set(&mut table, "cluster", "first_rules", rules.clone().into());
        }
        if let Ok(seconds) = i64::try_from(identity.genesis_timestamp)
            && !has(&table, "chain", "genesis_file")
        {
            set(&mut table, "chain", "genesis_timestamp", seconds.into());
        }
        let members = members.iter().map(|member| {
            let mut section = Table::new();
            // TOML integers are `i64`, and a log index never exceeds that.
            section.insert(
                "id".into(),
                i64::try_from(member.id).unwrap_or(i64::MAX).into(),
            );
            section.insert("name".into(), member.name.clone().into());
            section.insert("peer".into(), member.peer_address.clone().into());
            section.insert("rpc".into(), member.rpc_address.clone().into());
            section.insert("public_key".into(), member.public_key.clone().into());
            if let Some((name, key_file)) = own
                && name == member.name
            {
                section.insert("key_file".into(), key_file.display().to_string().into());
            }
            Toml::Table(section)
        });
        table.insert("member".into(), Toml::Array(members.collect()));
        table
    }
}

fn has(table: &Table, section: &str, key: &str) -> bool {
    table
        .get(section)
        .is_some_and(|section| section.get(key).is_some())
}

fn set(table: &mut Table, section: &str, key: &str, value: Toml) {
    let section = table
        .entry(section)
        .or_insert_with(|| Toml::Table(Table::new()));
    if let Toml::Table(section) = section {
        section.insert(key.to_owned(), value);
    }
}
