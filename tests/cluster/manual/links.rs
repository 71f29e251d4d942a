//! Tests that the links of the manual lead to existing files and headings.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Returns the lines of a page that are outside of code blocks.
fn prose(page: &Path) -> Vec<String> {
    let text = fs::read_to_string(page).unwrap();
    let mut is_code = false;
    let lines = text.lines().filter(|line| {
        is_code ^= line.trim_start().starts_with("```");
        !is_code
    });
    lines.map(str::to_owned).collect()
}

/// Returns whether a page has a heading with this anchor, as GitHub derives it.
fn has_anchor(page: &Path, anchor: &str) -> bool {
    let lines = prose(page);
    let mut headings = lines.iter().filter(|line| line.starts_with('#'));
    headings.any(|heading| {
        let mut title = heading.trim_start_matches('#').trim().to_lowercase();
        title.retain(|letter| letter.is_alphanumeric() || " -_".contains(letter));
        title.replace(' ', "-") == anchor
    })
}

fn pages() -> (PathBuf, Vec<PathBuf>) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let docs = fs::read_dir(root.join("docs")).unwrap();
    let docs = docs.map(|entry| entry.unwrap().path());
    (root.join("README.md"), docs.collect())
}

#[test]
fn each_link_has_a_target() {
    let (readme, docs) = pages();
    let (mut count, mut broken) = (0, Vec::new());
    for page in docs.iter().chain([&readme]) {
        let text = prose(page).join("\n");
        let links = text.split("](").skip(1);
        let links = links.map(|rest| rest.split(')').next().unwrap());
        for link in links.filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = match file {
                "" => page.clone(),
                file => page.with_file_name(file),
            };
            count += 1;
            if !(target.exists() && (anchor.is_empty() || has_anchor(&target, anchor))) {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
    assert!(count > 100, "{count}");
}

#[test]
fn the_summary_lists_each_page_once() {
    let (readme, docs) = pages();
    let summary = fs::read_to_string(readme.with_file_name("docs/SUMMARY.md")).unwrap();
    for page in docs.iter().filter(|page| !page.ends_with("SUMMARY.md")) {
        let name = page.file_name().unwrap().display();
        assert_eq!(summary.matches(&format!("]({name})")).count(), 1, "{name}");
    }
}
