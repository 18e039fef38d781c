//! Generates the stubs of barnabas.v1 and of the packages that it imports.

use std::path::PathBuf;

fn main() -> std::io::Result<()> {
    let root = PathBuf::from("../../../proto");
    let mut protos = Vec::new();
    for entry in root.join("barnabas/v1").read_dir()? {
        protos.push(entry?.path());
    }
    protos.retain(|path| path.extension().is_some_and(|name| name == "proto"));
    tonic_prost_build::configure()
        .build_server(false)
        .include_file("protos.rs")
        .compile_protos(&protos, &[root])
}
