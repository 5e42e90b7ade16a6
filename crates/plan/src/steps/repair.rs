//! Builds the step for a typed repair, with its command and its postcondition.
//!
//! Only hosts have commands. The files of a container come from a mount or a ConfigMap, whose source a person must edit.

use galera_rca_readiness::repair::{Change, OptionEdit, Repair};
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage;
use galera_rca_rules::tables::platform::Operation;

use super::Steps;
use crate::shell::{Shell, paths};
use crate::{Action, NodeRole, Step};

impl Steps<'_> {
    pub(crate) fn repair(self, repair: &Repair, stage: RunbookStage) -> Step {
        let (change, shell) = (&repair.change, self.shell(repair.nodes.first().map_or("", String::as_str)));
        let step = Step::new(stage, Action::Fix, change.describe()).on(NodeRole::Faulty, &repair.nodes);
        let step = Step { repair: Some(repair.clone()), paste: change.paste().to_owned(), risk: Risk::Low, ..step };
        match change {
            Change::Manual { .. } | Change::ChooseValue { .. } | Change::ReloadTls => step,
            Change::FreeSpace { path } => {
                let values = paths([("path", path)]);
                let example = shell.commands_with(Operation::ListLargestFiles, "", values.clone()).join("\n");
                Step { example, ..step }.printing(&shell, Operation::VerifyFreeSpace, "", values, "free")
            }
            Change::SetOption(edit) => editing(step, &shell, edit),
            Change::AcceptPlaintext { edit, peers } => {
                let alternative = format!(
                    "Then finish with `galera-rca runbook enable-tls`. If plaintext is not acceptable, enable TLS on {peers} \
                     instead. That takes the cluster down, and it must then be bootstrapped."
                );
                editing(step, &shell, edit).unless(alternative, Vec::new())
            }
            Change::ReplaceCertificate { certificate, key, ca_file, untrusted_issuer, .. } => {
                let values = paths([("certificate", certificate), ("key", key), ("ca_file", ca_file)]);
                let example = shell.commands_with(Operation::ReplaceCertificate, "", values.clone()).join("\n");
                let step = Step { example, ..step }.printing(&shell, Operation::VerifyCertificate, "", values, "OK");
                let Some(issuer) = untrusted_issuer else { return step };
                let alternative = format!(
                    "If '{issuer}' is an intermediate of the cluster's CA, append its certificate to the file instead. If \
                     you intend to trust it as a new CA, add it to all CA files; see `galera-rca runbook rotate-ca`."
                );
                step.unless(alternative, Vec::new())
            }
            Change::CopyCaFile { ca_file, peer, source, rejected, certificate, .. } => {
                let mut values = paths([("source", source), ("ca_file", ca_file)]);
                values.insert("peer".to_owned(), (peer.clone(), CaptureType::Node));
                let example = shell.commands_with(Operation::CopyCaFile, "", values).join("\n");
                let alternative =
                    format!("If that CA is not intended, give {rejected} a certificate from the intended one instead.");
                let step = Step { example, ..step }.unless(alternative, Vec::new());
                let Some(certificate) = certificate else { return step };
                let values = paths([("certificate", certificate), ("ca_file", ca_file)]);
                step.printing(&shell, Operation::VerifyCertificate, "", values, "OK")
            }
        }
    }
}

/// Adds the command that edits an option file, if the platform has one.
fn editing(step: Step, shell: &Shell, edit: &OptionEdit) -> Step {
    let (OptionEdit { file, line, old, .. }, new) = (edit, edit.new_line());
    let operation = if line.is_some() { Operation::ReplaceOptionLine } else { Operation::AppendOptionLine };
    // Such a word would be taken for an option of the program.
    if !shell.supports(operation) || old.starts_with('-') {
        return step;
    }
    let (mut values, line) = (paths([("file", file)]), line.unwrap_or_default());
    for (name, value) in
        [("line", line.to_string()), ("old", old.clone()), ("new", new.clone()), ("edit", format!("{line}c {new}"))]
    {
        values.insert(name.to_owned(), (value, CaptureType::Text));
    }
    let step = step.then(shell, operation, values.clone()).guarded("the file as it was collected");
    step.printing(shell, Operation::VerifyOptionLine, "", values, "changed")
}
