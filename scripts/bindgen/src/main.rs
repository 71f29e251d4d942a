//! Makes an ES module of a WebAssembly file, and compresses it: `praline-bindgen IN.wasm DIR NAME`.

use brotli::enc::BrotliEncoderParams;
use std::{env, error::Error, fs, path::Path};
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
    fs::write(module.with_extension("wasm.br"), compressed)?;
    Ok(())
}
