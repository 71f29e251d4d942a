//! Makes an ES module of a WebAssembly file: `praline-bindgen IN.wasm DIR NAME`. With the feature
//! `brotli`, it also compresses the module.

use std::{env, error::Error};
use wasm_bindgen_cli_support::Bindgen;

fn main() -> Result<(), Box<dyn Error>> {
    let words: Vec<String> = env::args().skip(1).collect();
    let [input, dir, name] = &words[..] else {
        return Err("usage: praline-bindgen IN.wasm DIR NAME".into());
    };
    let mut bindgen = Bindgen::new();
    // The names of functions are a quarter of the file.
    bindgen.remove_name_section(true);
    bindgen.input_path(input).out_name(name).web(true)?;
    bindgen.typescript(false).generate(dir)?;
    #[cfg(feature = "brotli")]
    compress(dir, name)?;
    Ok(())
}

#[cfg(feature = "brotli")]
fn compress(dir: &str, name: &str) -> std::io::Result<()> {
    use brotli::enc::BrotliEncoderParams;
    use std::{fs, path::Path};

    let module = Path::new(dir).join(format!("{name}_bg.wasm"));
    let bytes = fs::read(&module)?;
    let options = BrotliEncoderParams {
        quality: 11,
        lgwin: 24,
        size_hint: bytes.len(),
        ..BrotliEncoderParams::default()
    };
    let mut compressed = Vec::new();
    brotli::BrotliCompress(&mut bytes.as_slice(), &mut compressed, &options)?;
    fs::write(module.with_extension("wasm.br"), compressed)
}
