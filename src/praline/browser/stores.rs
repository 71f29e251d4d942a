//! Gives each member one store, although it can move between a tab and a native node.
//!
//! A member that returns to an older store has forgotten its votes and its entries, and can elect a
//! leader that lacks acknowledged writes. So a member that moves starts empty, and recovers from
//! the others as if it had lost its disk.
//!
//! Each native directory has a random id. A tab that takes over from a directory erases its own
//! store, and shows that id to the relay, which then sets the directory aside. `tab/web/stores.js`
//! has the tab's part. It also handles the directories that this process cannot see.

use crate::{
    config::{Config, MemberConfig, sync_name},
    node::{
        NodeError,
        dir::data_dir::{Identity, NodeDir, write_durably},
    },
};
use alloy::primitives::{B256, hex};
use praline_types::{MemberId, PublicKey};
use serde_json::{Value, json};
use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// The file with the id of a native directory.
const ID_FILE: &str = "store-id";
const ID_BYTES: usize = 16;

/// The reason for which a member cannot run in a tab.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StoreError {
    /// The members that move would leave no majority with data.
    #[error(
        "the data of {names} is in `{}`, and without it the other members are no majority. Pass \
         `--native {count}` again. You can lower it by one each time all tabs have caught up. To \
         start over, delete that data, and clear the site's data in your browser",
        root.display()
    )]
    TooManyMove {
        names: String,
        count: usize,
        root: PathBuf,
    },
    /// The tab has not erased its store.
    #[error("this member has run natively since the page was loaded: reload it")]
    Outdated,
    /// A directory cannot be read, locked or renamed.
    #[error(transparent)]
    Directory(#[from] NodeError),
}

/// Where a member runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Tab,
    ThisProcess,
    OtherProcess,
}

#[derive(Debug)]
struct Store {
    member: MemberId,
    name: String,
    key: PublicKey,
    place: Place,
    /// The id of the directory that the member uses, or has used before it moved to a tab.
    directory: Option<String>,
}

/// The stores of a config's members.
#[derive(Debug)]
pub(super) struct Stores {
    root: PathBuf,
    config_id: B256,
    members: Vec<Store>,
}

impl Stores {
    /// Reads the directories in `root`, and creates those of the `own` members of this process.
    pub(super) fn open(
        config: &Config,
        own: &[&MemberConfig],
        root: &Path,
    ) -> Result<Self, StoreError> {
        let mut stores = Self {
            root: root.to_owned(),
            config_id: config.cluster_id(),
            members: Vec::new(),
        };
        let mut moving = Vec::new();
        for member in &config.members {
            let name = &member.member.name;
            let place = if member.is_tab() {
                Place::Tab
            } else if own.iter().any(|own| own.id == member.id) {
                Place::ThisProcess
            } else {
                Place::OtherProcess
            };
            let directory = match place {
                Place::Tab if stores.has_data(name)? => {
                    moving.push(name.as_str());
                    Some(stores.ensure_id(name)?)
                }
                Place::Tab => read_id(&stores.aside(name)),
                Place::ThisProcess => Some(stores.ensure_id(name)?),
                Place::OtherProcess => read_id(&root.join(name)),
            };
            stores.members.push(Store {
                member: member.id,
                name: name.clone(),
                key: member.member.public_key,
                place,
                directory,
            });
        }
        if 2 * moving.len() >= config.members.len() {
            return Err(StoreError::TooManyMove {
                names: moving.join(" and "),
                count: moving.len(),
                root: stores.root,
            });
        }
        Ok(stores)
    }

    /// Returns whether a member's directory has joined a cluster of this config. Until then it has
    /// neither a vote nor an entry.
    fn has_data(&self, name: &str) -> Result<bool, NodeError> {
        let identity = Identity::read(&self.root.join(name))?;
        Ok(identity.is_some_and(|identity| {
            identity.has_chain() && identity.config_id() == Some(self.config_id)
        }))
    }

    /// Returns the id of a member's directory, which is created if necessary. A directory without
    /// data gets a new id, because a browser may refuse its earlier one.
    fn ensure_id(&self, name: &str) -> Result<String, NodeError> {
        let directory = NodeDir::open(&self.root, name)?;
        if self.has_data(name)?
            && let Some(id) = read_id(directory.path())
        {
            return Ok(id);
        }
        let path = directory.path().join(ID_FILE);
        let mut bytes = [0; ID_BYTES];
        getrandom::fill(&mut bytes)
            .map_err(|error| NodeError::io("write", &path)(io::Error::other(error.to_string())))?;
        let id = hex::encode(bytes);
        write_durably(&path, id.as_bytes())?;
        Ok(id)
    }

    fn aside(&self, name: &str) -> PathBuf {
        self.root.join(format!("{name}.moved"))
    }

    /// Describes the stores for the tabs.
    pub(super) fn to_json(&self) -> Value {
        let members = self.members.iter().map(|store| {
            let has_data =
                store.place == Place::OtherProcess || self.has_data(&store.name).unwrap_or(false);
            json!({
                "member": store.member,
                "name": store.name,
                "isNative": store.place != Place::Tab,
                "directory": store.directory,
                "hasData": has_data,
            })
        });
        json!({ "configId": self.config_id, "members": members.collect::<Vec<_>>() })
    }

    /// Admits a tab whose store is newer than the directory with the id `after`. Returns the new
    /// path of the member's directory, if this call has set it aside.
    pub(super) fn admit(
        &self,
        key: PublicKey,
        after: Option<&str>,
    ) -> Result<Option<PathBuf>, StoreError> {
        let mut members = self.members.iter();
        let Some(store) = members.find(|store| store.key == key && store.directory.is_some())
        else {
            return Ok(None);
        };
        if store.directory.as_deref() != after {
            return Err(StoreError::Outdated);
        }
        if !self.has_data(&store.name)? {
            return Ok(None);
        }
        // This fails if a node uses the directory. Windows cannot rename it while it is locked.
        drop(NodeDir::open(&self.root, &store.name)?);
        let directory = self.root.join(&store.name);
        let aside = self.aside(&store.name);
        replace_directory(&directory, &aside).map_err(NodeError::io("move", directory))?;
        Ok(Some(aside))
    }
}

fn replace_directory(from: &Path, to: &Path) -> io::Result<()> {
    if to.exists() {
        fs::remove_dir_all(to)?;
    }
    fs::rename(from, to)?;
    sync_name(to)
}

fn read_id(directory: &Path) -> Option<String> {
    fs::read_to_string(directory.join(ID_FILE)).ok()
}
