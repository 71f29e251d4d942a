//! Compresses the web page (`src/page`) and embeds it in the binary, as a table of files with a shared digest.

use flate2::{Compression, write::GzEncoder};
use std::{
    collections::BTreeMap,
    env,
    error::Error,
    fmt::Write as _,
    fs,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    io::Write as _,
    path::Path,
};

/// The extensions of the served files, with their content types.
const KINDS: [(&str, &str); 3] = [
    ("html", "text/html; charset=utf-8"),
    ("css", "text/css; charset=utf-8"),
    ("js", "text/javascript; charset=utf-8"),
];

fn main() -> Result<(), Box<dyn Error>> {
    let source = Path::new(&env::var("CARGO_MANIFEST_DIR")?).join("../page");
    let out = env::var("OUT_DIR")?;
    println!("cargo:rerun-if-changed={}", source.display());
    let mut files = BTreeMap::new();
    read(&source, "", &mut files)?;
    let mut hasher = DefaultHasher::new();
    files.hash(&mut hasher);
    let digest = format!("{:016x}", hasher.finish());
    let mut table = format!("const DIGEST: &str = \"{digest}\";\nconst FILES: &[File] = &[\n");
    for (name, text) in &files {
        let kind = KINDS.iter().find(|(end, _)| name.ends_with(end));
        let (_, kind) = kind.ok_or("a file without a type")?;
        // The paths of the files contain the digest, so browsers may cache them forever.
        let text = match name.as_str() {
            "index.html" => text.replace("\"page/", &format!("\"page/{digest}/")),
            _ => text.clone(),
        };
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        encoder.write_all(text.as_bytes())?;
        let stored = format!("{}.gz", name.replace('/', "-"));
        fs::write(Path::new(&out).join(&stored), encoder.finish()?)?;
        writeln!(
            table,
            "    File {{ name: {name:?}, kind: {kind:?}, \
             gzipped: include_bytes!(concat!(env!(\"OUT_DIR\"), \"/{stored}\")) }},"
        )?;
    }
    fs::write(Path::new(&out).join("page.rs"), table + "];\n")?;
    Ok(())
}

/// Reads the served files below `dir`, keyed by relative path.
fn read(
    dir: &Path,
    prefix: &str,
    files: &mut BTreeMap<String, String>,
) -> Result<(), Box<dyn Error>> {
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let name = format!("{prefix}{name}");
        if path.is_dir() {
            read(&path, &format!("{name}/"), files)?;
        } else if KINDS
            .iter()
            .any(|(end, _)| name.ends_with(&format!(".{end}")))
        {
            files.insert(name, fs::read_to_string(&path)?);
        }
    }
    Ok(())
}
