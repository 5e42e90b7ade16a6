use super::*;

#[test]
fn message_names_input_problem_and_fix() {
    let problem = InputProblem::TruncatedCompressed { path: "a/error.log.gz".into(), after: 42 };
    assert_eq!(
        problem.to_string(),
        "a/error.log.gz: compressed data is truncated after 42 bytes; the readable part was analyzed; \
         copy the file again to get the rest"
    );
    assert!(problem.is_fatal());
    let path = PathBuf::from("x");
    let copy = InputProblem::CompressedCopy { path: path.clone(), of: path.clone() };
    for harmless in [copy, InputProblem::Empty { path }] {
        assert!(!harmless.is_fatal());
    }
}

#[test]
fn stdin_has_a_name_and_control_characters_are_escaped() {
    let empty = InputProblem::Empty { path: "-".into() };
    assert!(empty.to_string().starts_with("standard input: the input is empty"));
    let with_control_chars = InputProblem::NotFound { path: "a\u{1b}[31mb\n".into() };
    assert!(with_control_chars.to_string().starts_with("a\\u{1b}[31mb\\n: no such file"));
}

#[test]
fn os_errors_map_to_matching_problems() {
    let path = Path::new("x");
    let problem_for = |kind| InputProblem::from_io(path, &io::Error::from(kind));
    assert!(matches!(problem_for(io::ErrorKind::NotFound), InputProblem::NotFound { .. }));
    assert!(matches!(problem_for(io::ErrorKind::PermissionDenied), InputProblem::PermissionDenied { .. }));
    let eio = InputProblem::from_io(path, &io::Error::from_raw_os_error(5));
    assert!(matches!(&eio, InputProblem::Unreadable { .. }), "{eio:?}");
    assert!(eio.is_fatal());
}
