//! Formats times, in UTC.

use jiff::Timestamp;

/// Formats a time as RFC 2822 and anvil do: `Sun, 1 Nov 2026 23:45:08 +0000`. A cheat can set a
/// time after the year 9999, which is shown in seconds.
pub(super) fn rfc_2822(seconds: u64) -> String {
    match i64::try_from(seconds).map(Timestamp::from_second) {
        Ok(Ok(time)) => time.strftime("%a, %-d %b %Y %T +0000").to_string(),
        _ => format!("{seconds} seconds after 1970"),
    }
}
