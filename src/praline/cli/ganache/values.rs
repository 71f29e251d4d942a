//! Converts the values that ganache reads with JavaScript's `Number` and `Date` to the forms of Praline's flags.

use super::options::{GanacheOption, Kind};

/// The time from which a number is in milliseconds. In seconds, it would be in the year 5138.
const MILLISECONDS_FROM: u64 = 100_000_000_000;
const MONTHS: [&str; 12] = [
    "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec",
];
const WEEKDAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

/// Converts a value. One that has no known form stays as it is, so that the flag reports it.
pub(super) fn convert(option: &GanacheOption, text: &str) -> String {
    let converted = match option.kind {
        Kind::Header => Some(format!("{}{text}", option.prefix)),
        Kind::Depth => Some(format!("-{text}")),
        Kind::Path => Some(text.replace(',', "/")),
        Kind::Host => (text == "localhost").then(|| "127.0.0.1".to_owned()),
        Kind::Integer => without_exponent(text),
        Kind::Time => match text.parse::<u64>() {
            Ok(time) => (time >= MILLISECONDS_FROM).then(|| (time / 1000).to_string()),
            Err(_) => iso_date(text),
        },
        Kind::Switch | Kind::Opposite | Kind::List | Kind::Plain => None,
    };
    converted.unwrap_or_else(|| text.to_owned())
}

/// Writes a whole number such as `1.5e9` with all its digits.
pub(in crate::cli) fn without_exponent(text: &str) -> Option<String> {
    let (mantissa, exponent) = text.split_once(['e', 'E'])?;
    let (whole, decimals) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let width = usize::from(exponent.parse::<u8>().ok()?);
    let is_number =
        whole.parse::<u64>().is_ok() && decimals.bytes().all(|byte| byte.is_ascii_digit());
    (is_number && decimals.len() <= width).then(|| format!("{whole}{decimals:0<width$}"))
}

/// Converts a date such as `12-24-2018`, `24 December 2018` or `Mon Dec 24 2018 10:00:00 GMT+0100 (CET)` to ISO 8601.
fn iso_date(text: &str) -> Option<String> {
    let text = text.split('(').next()?.to_ascii_lowercase();
    let (mut month, mut numbers, mut clock, mut zone) = (None, Vec::new(), "00:00", String::new());
    for word in text.split([' ', ',']).filter(|word| !word.is_empty()) {
        let offset = word.trim_start_matches("gmt").trim_start_matches("utc");
        if let Some(index) = MONTHS.iter().position(|name| word.starts_with(name)) {
            month = Some(index + 1);
        } else if offset.starts_with(['+', '-']) {
            let (hours, minutes) = offset.split_at_checked(3)?;
            zone = format!("{hours}:{}", minutes.trim_start_matches(':'));
        } else if word.contains(':') {
            clock = word;
        } else if !offset.is_empty() && !WEEKDAYS.iter().any(|name| word.starts_with(name)) {
            for part in word.split(['-', '/']) {
                numbers.push(part.parse::<usize>().ok()?);
            }
        }
    }
    let ((Some(month), &[day, year @ 1970..=9999])
    | (None, &[month, day, year @ 1970..=9999] | &[year @ 1970..=9999, month, day])) =
        (month, &numbers[..])
    else {
        return None;
    };
    Some(format!("{year}-{month:02}-{day:02}T{clock}{zone}"))
}
