//! Proposes values for the key-value store (`cluster_push`), and tokens.

use super::{Producer, Submission, Submitted};
use praline_chain::{
    command::{Answer, Body},
    tokens::TokenChange,
};

impl Producer {
    /// Creates or revokes a token.
    pub(super) async fn change_token(&mut self, submission: Submission, change: TokenChange) {
        let Some(tip) = &self.tip else { return };
        let tokens = tip.chain().tokens();
        let room = match change {
            TokenChange::Create(_) => self
                .limits
                .tokens
                .check(tokens.iter().count() + 1, "tokens"),
            TokenChange::Revoke(_) => Ok(()),
        };
        match tokens.check(&change).and_then(|()| Ok(room?)) {
            Ok(()) => self.propose_one(submission, Body::Token(change)).await,
            Err(rejection) => submission.reply.send(Submitted::Rejected(rejection)),
        }
    }

    /// Stores a value under a key.
    pub(super) async fn put_kv(&mut self, submission: Submission, key: String, value: String) {
        let Some(tip) = &self.tip else { return };
        let old = tip.chain().kv_entry(&key);
        let old = old.map(|entry| key.len() + entry.value.len());
        let (is_new, old) = (old.is_none(), old.unwrap_or_default());
        let size = key.len() + value.len();
        let (chain, limits) = (tip.chain(), &self.limits);
        let mut room = limits.kv_entry_bytes.check(size, "bytes in key and value");
        if is_new {
            room = room.and(limits.kv_entries.check(chain.kv_len() + 1, "keys"));
        }
        if size > old {
            let bytes = chain.kv_bytes() - old + size;
            room = room.and(limits.kv_bytes.check(bytes, "bytes in all values"));
        }
        if let Err(exceeded) = room {
            submission.reply.send(Submitted::Rejected(exceeded.into()));
            return;
        }
        let answer = Answer {
            request: submission.request,
            outcome: None,
            complete: true,
        };
        let body = Body::KvPut { key, value };
        self.propose(vec![answer], body, Vec::new(), vec![submission.reply])
            .await;
    }
}
