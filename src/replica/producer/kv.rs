//! Proposes values for the key-value store (`cluster_push`), and tokens.

use super::{Producer, Submission, Submitted};
use praline_chain::{
    Rejection,
    command::{Answer, Body},
    kv::{KV_BYTES_MAX, KV_ENTRIES_MAX, KV_ENTRY_BYTES_MAX},
    tokens::TokenChange,
};

impl Producer {
    /// Creates or revokes a token.
    pub(super) async fn change_token(&mut self, submission: Submission, change: TokenChange) {
        let Some(tip) = &self.tip else { return };
        match tip.chain().tokens().check(&change) {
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
        let problem = if size > KV_ENTRY_BYTES_MAX {
            Some(format!(
                "key and value have more than {KV_ENTRY_BYTES_MAX} bytes"
            ))
        } else if is_new && tip.chain().kv_len() >= KV_ENTRIES_MAX {
            Some(format!("there are {KV_ENTRIES_MAX} keys already"))
        } else if size > old && tip.chain().kv_bytes() - old + size > KV_BYTES_MAX {
            Some(format!(
                "all values together have more than {KV_BYTES_MAX} bytes"
            ))
        } else {
            None
        };
        if let Some(problem) = problem {
            let rejection = Rejection::InvalidValue(problem);
            submission.reply.send(Submitted::Rejected(rejection));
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
