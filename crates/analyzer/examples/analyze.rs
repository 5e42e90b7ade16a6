//! Analyzes logs, directories or archives with the library, and prints each diagnosis:
//! `cargo run --package galera-rca-analyzer --example analyze -- node1.log node2.log`.

#[allow(clippy::print_stdout, reason = "the example prints its result")]
fn main() -> Result<(), galera_rca_analyzer::Error> {
    let document = galera_rca_analyzer::analyze_paths(std::env::args_os().skip(1))?;

    println!("{}", document.headline.text);
    for diagnosis in &document.diagnoses {
        println!("{} on {}: {}", diagnosis.rule, diagnosis.node, diagnosis.cause);
    }
    Ok(())
}
