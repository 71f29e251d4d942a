//! Puts the node for browser tabs into the program, where `PRALINE_EMBED_TAB` names the directory that
//! `scripts/browser.sh --build-tab` prints. Without the variable the program looks for that directory when it runs.
//!
//! Also tells the program whether it is built with the `dev` profile.

use std::{collections::BTreeMap, env, error::Error, fmt::Write as _, fs, path::Path};

/// The variable with the directory.
const VARIABLE: &str = "PRALINE_EMBED_TAB";

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-env-changed={VARIABLE}");
    println!("cargo:rerun-if-changed=src/praline/build.rs");
    println!(
        "cargo:rustc-env=PRALINE_BUILD_PROFILE={}",
        env::var("PROFILE")?
    );
    let mut files = BTreeMap::new();
    if let Some(dir) = env::var_os(VARIABLE).filter(|path| !path.is_empty()) {
        let dir = fs::canonicalize(dir)?;
        println!("cargo:rerun-if-changed={}", dir.display());
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            files.insert(
                entry.file_name().to_string_lossy().into_owned(),
                entry.path(),
            );
        }
    }
    // All browsers accept gzip, so the plain form of such a file is not needed.
    let has_gzip = |name: &str| files.contains_key(&format!("{name}.gz"));
    let mut table = "&[\n".to_owned();
    for (name, path) in files.iter().filter(|(name, _)| !has_gzip(name)) {
        let path = path
            .to_str()
            .ok_or("the path of the sources is not UTF-8")?;
        writeln!(
            table,
            "    ({name:?}, include_bytes!({path:?}).as_slice()),"
        )?;
    }
    fs::write(
        Path::new(&env::var("OUT_DIR")?).join("tab.rs"),
        table + "]\n",
    )?;
    Ok(())
}
