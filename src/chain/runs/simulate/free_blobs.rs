//! Lets a simulated call carry blobs without paying for them.
//!
//! revm charges for blobs only in transactions of type 3, but `BLOBHASH` also answers only in
//! those. So such a call is paid for as type 2, and becomes type 3 when its execution begins.

use revm::{
    Context, Database, Inspector,
    context::{JournalTr, LocalContextTr, TxEnv},
    interpreter::{CallInputs, CallOutcome},
};

/// An inspector that restores the type of a transaction whose blobs were free.
#[derive(Debug)]
pub(super) struct FreeBlobs;

impl<Block, Cfg, Db, Journal, Chain, Local>
    Inspector<Context<Block, TxEnv, Cfg, Db, Journal, Chain, Local>> for FreeBlobs
where
    Db: Database,
    Journal: JournalTr<Database = Db>,
    Local: LocalContextTr,
{
    fn call(
        &mut self,
        context: &mut Context<Block, TxEnv, Cfg, Db, Journal, Chain, Local>,
        _inputs: &mut CallInputs,
    ) -> Option<CallOutcome> {
        if context.tx.tx_type == 2 && !context.tx.blob_hashes.is_empty() {
            context.tx.tx_type = 3;
        }
        None
    }
}
