//! Imports blocks: executes them on the tip and proposes them as one entry.

use super::{Producer, Submission, Submitted};
use praline_chain::{
    Rejection,
    command::{Answer, Body, Outcome},
    import::ImportedBlock,
};
use praline_types::task::block_in_place;
use std::sync::Arc;

impl Producer {
    /// Imports the blocks before the first one that is not valid, or as many as the time to build a block allows.
    /// Clients send the others again. A follower that refuses one of the blocks has another chain.
    pub(super) async fn import(&mut self, submission: Submission, blocks: &[Arc<ImportedBlock>]) {
        self.adopt_block_rules(blocks).await;
        self.take_finished().await;
        let now_ms = self.environment.now_ms();
        let Some(mut chain) = self.tip_chain().cloned() else {
            return;
        };
        let mut built = Vec::with_capacity(blocks.len());
        let mut refused = None;
        let enough = self.time_to_build();
        for block in blocks {
            let is_over = self.time_to_build();
            let limit = Some(self.block_limit(&is_over));
            match block_in_place(|| chain.import_new_block(block, limit)) {
                Ok(imported) => {
                    if let Err(error) = chain.append_block(&imported, now_ms) {
                        submission.reply.send(Submitted::Rejected(error.into()));
                        return;
                    }
                    built.push(imported);
                    if enough() {
                        break;
                    }
                }
                Err(bad) => {
                    refused = Some(bad);
                    break;
                }
            }
        }
        if built.is_empty()
            && let Some(bad) = refused
        {
            let rejected = Submitted::Rejected(Rejection::BadBlock(Box::new(bad)));
            submission.reply.send(rejected);
            return;
        }
        let answer = Answer {
            request: submission.request,
            outcome: Some(Outcome::Imported {
                count: built.len() as u64,
                refused: refused.map(Box::new),
            }),
            complete: true,
        };
        let body = Body::Import(blocks[..built.len()].to_vec());
        self.propose(vec![answer], body, built, vec![submission.reply])
            .await;
    }
}
