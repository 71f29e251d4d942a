//! Fills a new chain with what the flags name: a fork, the blocks of a file, a dump.
//!
//! One member of the cluster claims the chain in the log, fills it and ends the claim (see [`praline_chain::startup`]).
//! Members with such flags wait for it. On a chain that is not new, the flags only add the facts of `--fork-facts`, and a
//! file of blocks that no start has imported yet.

use crate::{
    config::ClusterConfig,
    node::{
        DumpFileError, DumpFiles, NodeError,
        dir::survey::Folder,
        dump::{RETRY_PAUSE, ReadDump, wait_for_chain},
        forking::{self, FactsFile},
        offline::chain_file::{digest_of, import_file},
    },
    telemetry::{Notice, Printer},
};
use praline_chain::{
    Chain,
    command::{StartStep, Write},
    startup::Filling,
};
use praline_replica::{
    api::{Backend, WriteError},
    load::is_taken,
};
use std::{path::PathBuf, sync::Arc, time::Duration};

/// The time for which a member without a readable dump waits for a running cluster. It is limited, because the dump may
/// be unreadable for all members.
const JOIN_LIMIT: Duration = Duration::from_secs(10);

/// The data that the flags name for a new chain.
#[derive(Debug)]
pub(in crate::node) struct FirstData {
    /// The dump's file.
    path: Option<PathBuf>,
    /// Its content, if it was read.
    dump: Option<Result<ReadDump, DumpFileError>>,
    facts: Option<FactsFile>,
    /// Whether the folders of this process had no chain.
    is_first_start: bool,
    /// Whether this process runs all members.
    has_all_members: bool,
}

/// The member through which a chain is filled.
#[derive(Clone, Copy)]
struct Filler<'a> {
    config: &'a ClusterConfig,
    backend: &'a dyn Backend,
    dumps: &'a DumpFiles,
    printer: &'a Printer,
}

impl FirstData {
    /// Reads the files before any member runs, so that a wrong one leaves no chain behind.
    pub(in crate::node) async fn read(
        config: &ClusterConfig,
        dumps: &DumpFiles,
        folders: &[Folder],
        has_all_members: bool,
        printer: &Printer,
    ) -> Result<Self, NodeError> {
        dumps.check()?;
        let is_first_start = !folders.iter().any(Folder::is_used);
        let path = dumps.to_load();
        let mut dump = None;
        if let Some(path) = path.clone().filter(|_| is_first_start) {
            dump = match ReadDump::read(path, printer).await {
                Err(error) if has_all_members => return Err(error.into()),
                read => Some(read),
            };
        }
        Ok(Self {
            path,
            dump,
            facts: forking::read(config)?,
            is_first_start,
            has_all_members,
        })
    }

    /// Returns when the chain has what the flags ask for, or has begun without it.
    pub(in crate::node) async fn fill(
        mut self,
        config: &ClusterConfig,
        backend: &dyn Backend,
        dumps: &DumpFiles,
        printer: &Printer,
    ) -> Result<(), NodeError> {
        let is_asked = self.path.is_some() || self.asks_for_fork(config);
        if !is_asked && config.files.import_chain.is_none() {
            return Ok(());
        }
        let filler = Filler {
            config,
            backend,
            dumps,
            printer,
        };
        loop {
            if let Some(Err(_)) = self.dump {
                return self.join_without_dump(filler).await;
            }
            let Some(chain) = self.wait_for_turn(filler).await? else {
                return self.continue_chain(filler).await;
            };
            if let (None, Some(path)) = (&self.dump, &self.path) {
                self.dump = Some(ReadDump::read(path.clone(), printer).await);
                continue;
            }
            // An interrupted import continues behind its blocks.
            let resumes = !is_asked && chain.startup().filling != Filling::Unclaimed;
            if !filler.claim(&chain, !resumes).await? {
                continue;
            }
            match self.fill_claimed(filler).await {
                Ok(()) => return filler.record(StartStep::Finish).await.map(drop),
                Err(NodeError::Taken) => {}
                Err(error) => {
                    // Without this, other members would wait until the claim is stalled.
                    let _ = backend.write(step(StartStep::Abandon)).await;
                    return Err(error);
                }
            }
        }
    }

    fn asks_for_fork(&self, config: &ClusterConfig) -> bool {
        self.facts.is_some() || !config.fork.urls.is_empty()
    }

    /// Waits while another member fills the chain. Returns the chain if this member may claim it.
    async fn wait_for_turn(&self, filler: Filler<'_>) -> Result<Option<Arc<Chain>>, NodeError> {
        let backend = filler.backend;
        let mut notice = None;
        loop {
            let chain = wait_for_chain(backend).await.map_err(DumpFileError::from)?;
            // A folder with blocks of an interval has a chain, too.
            let has_blocks = chain.startup().filling == Filling::Unclaimed && chain.version() > 0;
            if !chain.is_new() || (has_blocks && !self.is_first_start) {
                return Ok(None);
            }
            let status = backend.status();
            let claim = chain.startup().claim().filter(|claim| {
                let is_own = self.has_all_members || claim.member == status.node;
                !is_own && !claim.is_stalled(backend.now_ms())
            });
            let Some(claim) = claim else {
                return Ok(Some(chain));
            };
            notice.get_or_insert_with(|| {
                let member = status.members.iter().find(|it| it.id == claim.member);
                let name = member.map_or("another member", |it| &it.member.name);
                Notice::start(
                    filler.printer,
                    format!("Waiting until {name} has filled the chain"),
                )
            });
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    async fn fill_claimed(&self, filler: Filler<'_>) -> Result<(), NodeError> {
        let Filler {
            config,
            backend,
            printer,
            ..
        } = filler;
        let dump = self.dump.as_ref().and_then(|read| read.as_ref().ok());
        let (facts, dumped) = (self.facts.as_ref(), dump.map(|read| &read.dump));
        forking::begin(config, facts, dumped, backend, printer).await?;
        filler.import().await?;
        if let Some(dump) = dump {
            filler.dumps.load_into(backend, dump, printer).await?;
        }
        Ok(())
    }

    /// Says which flags have no effect on a chain that is not new, and applies the others.
    async fn continue_chain(&self, filler: Filler<'_>) -> Result<(), NodeError> {
        let printer = filler.printer;
        if let Some(path) = &self.path {
            let reason = if self.is_first_start {
                "the chain has begun, by another member's dump, a fork or a client"
            } else {
                "the data folder has a chain, which continues; use another folder to start from the dump"
            };
            printer.warning(&format!("`{}` was not loaded: {reason}", path.display()));
        }
        if self.asks_for_fork(filler.config) {
            forking::resume(filler.config, self.facts.as_ref(), filler.backend, printer).await?;
        }
        filler.import().await
    }

    /// Waits for the other members to fill the chain, because a running cluster needs no dump.
    async fn join_without_dump(mut self, filler: Filler<'_>) -> Result<(), NodeError> {
        let Some(Err(error)) = self.dump.take() else {
            return Ok(());
        };
        if self.has_all_members {
            return Err(error.into());
        }
        let printer = filler.printer;
        printer.warning(&format!(
            "{error}; looking for a running cluster, which needs no dump"
        ));
        let joining = async {
            while let Some(chain) = self.wait_for_turn(filler).await? {
                // With this record, blocks of an interval do not keep the next start from loading the repaired file.
                if chain.version() == 0 && filler.claim(&chain, false).await? {
                    filler.record(StartStep::Abandon).await?;
                }
                // A cluster with blocks and no record ran before this start.
                if chain.version() > 0 && chain.startup().filling == Filling::Unclaimed {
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
        self.continue_chain(filler).await
    }
}

impl Filler<'_> {
    /// Claims the chain as it was read. Returns `false` if another write was faster.
    async fn claim(self, chain: &Chain, resets: bool) -> Result<bool, NodeError> {
        self.record(StartStep::Begin {
            member: self.backend.status().node,
            replaces: chain.startup().claim().map(|claim| claim.request),
            resets,
        })
        .await
    }

    /// Writes a step when there is a leader. Returns `false` if another write prevents it.
    async fn record(self, start_step: StartStep) -> Result<bool, NodeError> {
        loop {
            match self.backend.write(step(start_step.clone())).await {
                Ok(_) => return Ok(true),
                Err(error) if is_taken(&error) => return Ok(false),
                Err(WriteError::Rejected(rejection)) => {
                    return Err(NodeError::Start {
                        member: self.backend.status().name,
                        source: Box::new(rejection),
                    });
                }
                Err(WriteError::Unavailable(_)) => tokio::time::sleep(RETRY_PAUSE).await,
            }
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
        // Members of an earlier version cannot read the record. The next start then finds the blocks in the chain.
        if let Err(error) = self.record(StartStep::Imported { file }).await {
            tracing::debug!(%error, "cannot record the import");
        }
        Ok(())
    }
}

fn step(step: StartStep) -> Write {
    Write::Start(Arc::new(step))
}
