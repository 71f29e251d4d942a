//! Formats the tables of commands.

/// Formats rows as lines, each column as wide as its widest cell.
pub(super) fn aligned<const N: usize>(rows: &[[String; N]]) -> String {
    with_numbers(rows, N)
}

/// Like [`aligned`], with the columns from `first` on aligned to the right.
pub(super) fn with_numbers<const N: usize>(rows: &[[String; N]], first: usize) -> String {
    let width = |column: usize| {
        let widths = rows.iter().map(|row| row[column].chars().count());
        widths.max().unwrap_or(0)
    };
    let widths: Vec<usize> = (0..N).map(width).collect();
    let line = |row: &[String; N]| {
        let cells = row.iter().zip(&widths).enumerate();
        let padded = cells.map(|(column, (cell, width))| {
            // A cell may be from a file or a node, and must not forge a line or a colour.
            let cell = cell.replace(char::is_control, "\u{fffd}");
            if column < first {
                format!("{cell:width$}")
            } else {
                format!("{cell:>width$}")
            }
        });
        padded.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    rows.iter().map(line).collect::<Vec<_>>().join("\n")
}
