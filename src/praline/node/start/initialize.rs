//! Initializes a new chain with what the flags name: a fork, the blocks of a file, a dump.
//!
//! One member of the cluster claims the chain in the log, initializes it and releases the claim (see
//! [`praline_chain::startup`]). Members with such flags wait for it. On a chain that is not new, the flags only add the
//! facts of `--fork-facts`, and a file of blocks that no start has imported yet.
//!
//! A member reads the upstream node before it claims the chain, so a URL that fails or hangs blocks no other member
//! (see `failover`).

mod failover;

use super::dumped_fork;
use crate::{
    config::Config,
    node::{
        DumpFileError, DumpFiles, NodeError,
        dir::survey::DirSurvey,
        dump::{ReadDump, wait_for_chain},
        forking::{self, FactsFile, PreparedFork},
        offline::chain_file::{digest_of, import_file},
        retry::{RETRY_PAUSE, until_available},
    },
    telemetry::{Notice, Printer},
};
use praline_chain::{
    Chain,
    command::{Cheat, StartStep, Write},
    dump::Dump,
    startup::{Claim, Filling},
};
use praline_replica::{api::Backend, load::is_taken};
use std::{path::PathBuf, sync::Arc, time::Duration};

/// The time for which a member waits for the others if its own dump or URL is unusable. It is limited, because theirs
/// may be unusable, too.
const JOIN_LIMIT: Duration = Duration::from_secs(10);

/// The data that the flags name for a new chain.
#[derive(Debug)]
pub(in crate::node) struct InitialData {
    /// The dump's file.
    path: Option<PathBuf>,
    /// Its content, if it was read.
    dump: Option<Result<ReadDump, DumpFileError>>,
    facts: Option<FactsFile>,
    /// Whether the directories of this process had no chain.
    is_first_start: bool,
    /// Whether this process runs all members.
    has_all_members: bool,
    /// Whether the config decides the id of a chain that is no fork.
    names_chain_id: bool,
}

/// The member through which a chain is initialized.
#[derive(Clone, Copy)]
struct Initializer<'a> {
    config: &'a Config,
    backend: &'a dyn Backend,
    dumps: &'a DumpFiles,
    printer: &'a Printer,
}

impl InitialData {
    /// Reads the files before any member runs, so that a wrong one leaves no chain behind.
    pub(in crate::node) async fn read(
        config: &Config,
        dumps: &DumpFiles,
        surveys: &[DirSurvey],
        has_all_members: bool,
        printer: &Printer,
    ) -> Result<Self, NodeError> {
        dumps.check()?;
        dumped_fork::check_drop_fork(config, dumps)?;
        let facts = forking::read(config)?;
        let is_first_start = !surveys.iter().any(DirSurvey::is_used);
        let path = dumps.to_load();
        let mut dump = None;
        if let Some(path) = path.clone().filter(|_| is_first_start) {
            dump = match dumped_fork::read(path, config, facts.as_ref(), dumps, printer).await {
                Err(error) if has_all_members => return Err(error.into()),
                read => Some(read),
            };
        }
        if let (Some(Ok(read)), true) = (&dump, has_all_members) {
            forking::check_dump(config, facts.as_ref(), &read.dump)?;
        }
        Ok(Self {
            path,
            dump,
            facts,
            names_chain_id: ["chain_id", "genesis_file"]
                .iter()
                .any(|key| config.is_written("chain", key)),
            is_first_start,
            has_all_members,
        })
    }

    /// Applies `--fork-url`, `--import-chain` and `--load-state` to a new chain. A chain that already has writes is
    /// kept. Returns whether another member was first with a chain that this one was to begin.
    pub(in crate::node) async fn initialize(
        mut self,
        config: &Config,
        backend: &dyn Backend,
        dumps: &DumpFiles,
        printer: &Printer,
    ) -> Result<bool, NodeError> {
        if !self.replaces_chain(config) && config.files.import_chain.is_none() {
            return Ok(false);
        }
        let initializer = Initializer {
            config,
            backend,
            dumps,
            printer,
        };
        loop {
            if let Some(Err(_)) = self.dump {
                return self.join_without_dump(initializer).await.map(|()| true);
            }
            if self.wait_for_turn(initializer).await?.is_none() {
                self.continue_chain(initializer).await?;
                return Ok(self.is_first_start);
            }
            let (None, Some(path)) = (&self.dump, &self.path) else {
                break;
            };
            let reading =
                dumped_fork::read(path.clone(), config, self.facts.as_ref(), dumps, printer);
            self.dump = Some(reading.await);
        }
        match self.try_initialize(initializer).await {
            Ok(true) => return Ok(false),
            Ok(false) => {}
            Err(error) => self.leave_to_others(initializer, error).await?,
        }
        self.continue_chain(initializer).await.map(|()| true)
    }

    /// Prepares the fork, claims the chain and initializes it. Returns `false` if another member or a client was first.
    async fn try_initialize(&self, initializer: Initializer<'_>) -> Result<bool, NodeError> {
        let Initializer {
            config,
            backend,
            printer,
            ..
        } = initializer;
        let (facts, dump) = (self.facts.as_ref(), self.dump().map(|read| &read.dump));
        let preparing = forking::prepare(config, facts, dump, backend, printer);
        let fork = if forking::reads_upstream(config, facts, dump) {
            match self.while_new(initializer, preparing).await? {
                Some(prepared) => prepared?,
                None => return Ok(false),
            }
        } else {
            preparing.await?
        };
        while let Some(chain) = self.wait_for_turn(initializer).await? {
            // An interrupted import continues after its last block.
            let resets =
                self.replaces_chain(config) || chain.startup().filling == Filling::Unclaimed;
            if !initializer.claim(&chain, resets).await? {
                continue;
            }
            match self.initialize_claimed(initializer, fork.as_ref()).await {
                Ok(()) => return initializer.record(StartStep::Finish).await.map(|_| true),
                Err(NodeError::Taken) => {}
                Err(error) => {
                    // Without this, other members would wait until the claim is stalled.
                    let _ = backend.write(step(StartStep::Abandon)).await;
                    return Err(error);
                }
            }
        }
        Ok(false)
    }

    /// Returns the dump, if it was read.
    pub(super) fn dump(&self) -> Option<&ReadDump> {
        self.dump.as_ref()?.as_ref().ok()
    }

    /// Returns whether the flags name a dump or a fork.
    fn replaces_chain(&self, config: &Config) -> bool {
        self.path.is_some() || self.asks_for_fork(config)
    }

    fn asks_for_fork(&self, config: &Config) -> bool {
        self.facts.is_some() || !config.fork.urls.is_empty()
    }

    /// Waits while another member initializes the chain. Returns the chain if this member may claim it.
    async fn wait_for_turn(
        &self,
        initializer: Initializer<'_>,
    ) -> Result<Option<Arc<Chain>>, NodeError> {
        let backend = initializer.backend;
        let mut notice = None;
        loop {
            let chain = wait_for_chain(backend).await.map_err(DumpFileError::from)?;
            // On a restart, blocks from interval mining also count as an existing chain.
            let has_blocks = chain.startup().filling == Filling::Unclaimed && !chain.is_untouched();
            if !chain.is_new() || (has_blocks && !self.is_first_start) {
                return Ok(None);
            }
            let Some(claim) = self.foreign_claim(backend, &chain) else {
                return Ok(Some(chain));
            };
            notice.get_or_insert_with(|| {
                let status = backend.status();
                let member = status
                    .members
                    .iter()
                    .find(|member| member.id == claim.member);
                let name = member.map_or("another member", |member| &member.member.name);
                Notice::start(
                    initializer.printer,
                    format!("Waiting until {name} has initialized the chain"),
                )
            });
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Returns the claim of another member, unless it is stalled.
    fn foreign_claim(&self, backend: &dyn Backend, chain: &Chain) -> Option<Claim> {
        chain.startup().claim().filter(|claim| {
            let is_own = self.has_all_members || claim.member == backend.status().node;
            !is_own && !claim.is_stalled(backend.now_ms())
        })
    }

    async fn initialize_claimed(
        &self,
        initializer: Initializer<'_>,
        fork: Option<&PreparedFork<'_>>,
    ) -> Result<(), NodeError> {
        let Initializer {
            config,
            backend,
            printer,
            ..
        } = initializer;
        let dump = self.dump();
        let files = (self.facts.as_ref(), dump.map(|read| &read.dump));
        forking::begin(config, fork, files, backend, printer).await?;
        initializer.import().await?;
        if let Some(dump) = dump {
            if let Some(chain_id) = self.chain_id_to_adopt(config, &dump.dump, &backend.local()) {
                initializer
                    .write(Write::Cheat(Cheat::SetChainId { chain_id }))
                    .await?;
            }
            initializer.dumps.load_into(backend, dump, printer).await?;
        }
        Ok(())
    }

    /// Returns the dump's chain id if the chain lacks it, and the config names none.
    fn chain_id_to_adopt(&self, config: &Config, dump: &Dump, chain: &Chain) -> Option<u64> {
        let is_open = match chain.fork() {
            None => !self.names_chain_id,
            Some(fork) => {
                let network = fork.base.network_chain_id();
                dump.fork().is_some() && config.fork.options.choices.chain_id_for(network).is_none()
            }
        };
        let chain_id = dump.rules().chain_id?;
        (is_open && chain_id != chain.settings().chain_id).then_some(chain_id)
    }

    /// Warns about the flags that have no effect on a chain that is not new, and applies the others.
    async fn continue_chain(&self, initializer: Initializer<'_>) -> Result<(), NodeError> {
        let printer = initializer.printer;
        if initializer.config.files.drop_fork && initializer.backend.local().fork().is_some() {
            return Err(NodeError::DropFork(
                "the stored chain is a fork; start from its dump with another `--data-dir`",
            ));
        }
        if let Some(path) = &self.path
            && !initializer.dumps.is_own_state(path).await
        {
            let reason = if self.is_first_start {
                "the chain has begun, by another member's dump, a fork or a client"
            } else {
                "the data directory has a chain, which continues; use another directory to start from the dump"
            };
            printer.warning(&format!("`{}` was not loaded: {reason}", path.display()));
        }
        if self.asks_for_fork(initializer.config) {
            forking::resume(
                initializer.config,
                self.facts.as_ref(),
                initializer.backend,
                printer,
            )
            .await?;
        }
        initializer.import().await
    }

    /// Waits for the other members to initialize the chain, because a running cluster needs no dump.
    async fn join_without_dump(mut self, initializer: Initializer<'_>) -> Result<(), NodeError> {
        let Some(Err(error)) = self.dump.take() else {
            return Ok(());
        };
        if self.has_all_members {
            return Err(error.into());
        }
        let printer = initializer.printer;
        printer.warning(&format!(
            "{error}; looking for a running cluster, which needs no dump"
        ));
        let joining = async {
            while let Some(chain) = self.wait_for_turn(initializer).await? {
                // Mark the chain as abandoned, so that the next start loads the repaired file despite interval mining.
                if chain.is_untouched() {
                    initializer.mark_abandoned(&chain).await?;
                }
                // A chain with blocks and no claim existed before this start.
                if !chain.is_untouched() && chain.startup().filling == Filling::Unclaimed {
                    break;
                }
                tokio::time::sleep(RETRY_PAUSE).await;
            }
            Ok::<_, NodeError>(())
        };
        match tokio::time::timeout(JOIN_LIMIT, joining).await {
            Ok(joined) => joined?,
            Err(_) => return Err(error.into()),
        }
        printer.warning(&format!(
            "{error}; the chain has begun, and does not need it"
        ));
        self.path = None;
        self.continue_chain(initializer).await
    }
}

impl Initializer<'_> {
    /// Claims the chain as it was read. Returns `false` if another write was faster.
    async fn claim(self, chain: &Chain, resets: bool) -> Result<bool, NodeError> {
        self.record(StartStep::Begin {
            member: self.backend.status().node,
            replaces: chain.startup().claim().map(|claim| claim.request),
            resets,
        })
        .await
    }

    /// Claims the chain as it was read and releases it at once, without changing its blocks.
    async fn mark_abandoned(self, chain: &Chain) -> Result<(), NodeError> {
        if self.claim(chain, false).await? {
            self.record(StartStep::Abandon).await?;
        }
        Ok(())
    }

    async fn record(self, start_step: StartStep) -> Result<bool, NodeError> {
        self.write(step(start_step)).await
    }

    /// Writes when there is a leader. Returns `false` if another write prevents it.
    async fn write(self, write: Write) -> Result<bool, NodeError> {
        match until_available(|| self.backend.write(write.clone())).await {
            Ok(_) => Ok(true),
            Err(error) if is_taken(&error) => Ok(false),
            Err(error) => Err(NodeError::Start {
                member: self.backend.status().name,
                source: Box::new(error),
            }),
        }
    }

    /// Imports the file of `--import-chain`, unless a start has done so. A rollback may have removed its blocks since.
    async fn import(self) -> Result<(), NodeError> {
        let Some(path) = &self.config.files.import_chain else {
            return Ok(());
        };
        let _notice = Notice::start(self.printer, format!("Importing `{}`", path.display()));
        let file = digest_of(path).await.map_err(Box::new)?;
        if self.backend.local().startup().imported == Some(file) {
            return Ok(());
        }
        let imported = import_file(self.backend, path, self.printer).await;
        imported.map_err(Box::new)?;
        // Without the record, the next start finds the blocks in the chain.
        if let Err(error) = self.record(StartStep::Imported { file }).await {
            tracing::debug!(%error, "cannot record the import");
        }
        Ok(())
    }
}

fn step(step: StartStep) -> Write {
    Write::Start(Arc::new(step))
}
