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
fn the_readme_lists_each_page() {
    let (readme, docs) = pages();
    let readme = fs::read_to_string(readme).unwrap();
    for page in docs {
        let name = page.file_name().unwrap().display();
        assert!(readme.contains(&format!("](docs/{name}) |")), "{name}");
    }
}
