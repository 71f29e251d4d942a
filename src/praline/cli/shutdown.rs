//! Keeps the end of the process quiet.
//!
//! A runtime ends without waiting for its blocking work, which may be a long run of the EVM. A task that returns from
//! such work then meets a timer that has ended, and tokio cancels it by a panic.

use std::panic;

/// tokio's message, for which it exports no name.
const RUNTIME_ENDED: &str = "A Tokio 1.x context was found, but it is being shutdown.";

/// Prints all panics but those of tasks whose runtime has ended.
pub(super) fn hide_cancellations() {
    let print = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        if panic.payload_as_str() != Some(RUNTIME_ENDED) {
            print(panic);
        }
    }));
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;
    use futures::FutureExt as _;
    use std::{
        sync::{Arc, Mutex},
        thread,
        time::Duration,
    };

    #[test]
    fn only_the_panic_of_an_ended_timer_is_hidden() {
        let printed = Arc::new(Mutex::new(Vec::new()));
        let (list, test, print) = (printed.clone(), thread::current().id(), panic::take_hook());
        panic::set_hook(Box::new(move |panic| {
            if thread::current().id() == test {
                let message = panic.payload_as_str().map(str::to_owned);
                list.lock().unwrap().extend(message);
            }
            print(panic);
        }));
        hide_cancellations();
        let ended = tokio::runtime::Runtime::new().unwrap().handle().clone();
        let _entered = ended.enter();
        let wait = || tokio::time::sleep(Duration::from_secs(1)).now_or_never();
        assert!(panic::catch_unwind(wait).is_err());
        assert!(panic::catch_unwind(|| panic!("a bug")).is_err());
        let printed = printed.lock().unwrap().clone();
        assert_eq!(printed, ["a bug"]);
    }
}
