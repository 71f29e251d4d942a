use super::{Made, index, optimized};
use crate::{Coverage, CoverageReport, Project, check_included, scope};
use serde_json::json;
use std::sync::Arc;

const TEXT: &str = "contract C {
    function f() public {
        if (one) two;
    }
    function g() internal {
        require(three);
    }
}";
const PARTS: [&str; 3] = ["contract", "one", "two"];

fn sums(made: &Made, ran: &[&str]) -> Coverage {
    let mut coverage = Coverage::default();
    assert!(coverage.add(&[made.frame(ran, true)], &made.project()));
    coverage
}

#[test]
fn lcov_has_lines_functions_branches_and_the_build() {
    let made = Made::new(TEXT, &optimized(), &PARTS);
    let report = sums(&made, &["one"]).report(&made.project(), &[]);
    assert_eq!(report.builds, ["with the optimizer"]);
    let expected = "TN:with_the_optimizer SF:src/C.sol FN:2,C.f FN:5,C.g FNDA:1,C.f FNDA:0,C.g FNF:2 FNH:1 \
        BRDA:3,0,0,0 BRDA:3,0,1,1 BRDA:6,1,0,- BRDA:6,1,1,- BRF:4 BRH:1 \
        DA:2,1 DA:3,1 DA:5,0 DA:6,0 LF:4 LH:2 end_of_record ";
    assert_eq!(report.lcov(), expected.replace(' ', "\n"));
    let text = CoverageReport::text_of(&made.project(), report.files[0].hash);
    assert_eq!(text.unwrap(), TEXT);
    let mut stopped = Coverage::default();
    stopped.add(&[made.frame(&["one"], false)], &made.project());
    let lcov = stopped.report(&made.project(), &[]).lcov();
    assert!(
        lcov.contains("DA:3,1") && !lcov.contains("BRDA:3"),
        "{lcov}"
    );
}

#[test]
fn sums_have_no_order_and_travel_as_json() {
    let made = Made::new(TEXT, &optimized(), &PARTS[..2]);
    let other = Made::new(TEXT, &json!({"viaIR": true}), &PARTS);
    let [undecided, decided] = [sums(&made, &["one"]), sums(&other, &["one", "two"])];
    let (mut first, mut second) = (undecided.clone(), decided.clone());
    first.merge(&decided);
    second.merge(&undecided);
    assert_eq!(first, second);
    // Members exchange this.
    let hash = made.bundle.record.sources["src/C.sol"].hash.to_string();
    let json = json!({"sources": {hash: {"0": 2, "1": 2, "2": 1, "3": 1, "4": 0}}, "builds": ["optimized", "ir"], "paths": ["src/C.sol"]});
    assert_eq!(serde_json::to_value(&first).unwrap(), json);
    assert_eq!(serde_json::from_value::<Coverage>(json).unwrap(), first);
    assert!(
        first.bytes() > undecided.bytes() / 2
            && Coverage::default().is_empty()
            && !first.is_empty()
    );
}

#[test]
fn unknown_code_is_reported_and_code_without_a_map_is_not() {
    let mut made = Made::new(TEXT, &optimized(), &PARTS);
    made.bundle.record.deployed_source_map = None;
    assert!(sums(&made, &["one"]).is_empty());
    let frames = [made.frame(&["one"], true)];
    assert!(!Coverage::default().add(&frames, &Project::default()));
}

#[test]
fn a_path_has_its_newest_text_and_a_deleted_one_is_gone() {
    let [old, deleted, kept] = ["C", "Deleted", "Kept"].map(|name| {
        Made::at(
            &format!("src/{name}.sol"),
            &format!("{TEXT} // {name}"),
            &optimized(),
            &PARTS,
        )
    });
    let new = Made::new(&format!("\n{TEXT}"), &optimized(), &PARTS);
    let mut live = Made::at("src/Live.sol", TEXT, &optimized(), &PARTS);
    live.bundle.record.is_live = true;
    let mut coverage = sums(&old, &["one"]);
    coverage.merge(&sums(&kept, &["one"]));
    let remembered = || index(&[&live, &new, &old, &deleted, &kept]);
    let first_lines = |files| {
        let files = coverage
            .report(&Project::new(files, remembered()), &[])
            .files;
        let lines = files.iter().map(|file| {
            format!(
                "{} {} {}",
                file.path, file.lines[0].line, file.lines[0].count.hits
            )
        });
        lines.collect::<Vec<_>>()
    };
    assert_eq!(
        first_lines(index(&[&new, &kept])),
        ["src/C.sol 3 0", "src/Kept.sol 2 1"]
    );
    assert_eq!(
        first_lines(Arc::default()),
        ["src/C.sol 3 0", "src/Deleted.sol 2 0", "src/Kept.sol 2 1"]
    );
}

#[test]
fn dependencies_tests_and_scripts_are_left_out_unless_included() {
    for (group, paths) in [
        (
            None,
            "A.sol src/lib/A.sol contracts/testing/A.sol contracts/script/A.sol",
        ),
        (
            Some("dependencies"),
            "node_modules/a/test/A.sol lib/a/A.sol dependencies/a/A.sol ../A.sol /A.sol C:/A.sol",
        ),
        (Some("tests"), "test/A.sol contracts/test/A.sol src/A.t.sol"),
        (Some("scripts"), "script/A.sol src/A.s.sol"),
    ] {
        for path in paths.split(' ') {
            assert_eq!(scope::group(path), group, "{path}");
        }
    }
    let made = Made::at("npm/@oz/c@1.0.0/C.sol", TEXT, &optimized(), &PARTS);
    let files = |word: &str| {
        Coverage::default()
            .report(&made.project(), &[word.to_owned()])
            .files
    };
    assert_eq!(files("tests"), []);
    assert_eq!(check_included(&["tests".to_owned()]), Ok(()));
    assert!(
        check_included(&["test".to_owned()])
            .unwrap_err()
            .ends_with("not \"test\"")
    );
    assert_eq!(files("dependencies")[0].path, "node_modules/@oz/c/C.sol");
}
