//! Keeps the latest lines of a log about a certificate that was refused in group communication.

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::TlsReason::{
    BadSignature, Expired, OtherCa, SelfSigned, UnknownIssuer, Unverified,
};
use galera_rca_log::parse::vocabulary::{TlsChannel, TlsSide};

use crate::process::{EvidenceLine, LinePosition};

/// The latest refusal in each direction, for a reason that depends only on the TLS files and the time.
#[derive(Clone, Debug, Default)]
pub struct CertificateRefusals {
    /// The node refused the certificate of a peer.
    pub by_node: Option<EvidenceLine>,
    /// A peer refused the certificate of the node.
    pub by_peer: Option<EvidenceLine>,
    /// In `by_node`, the node had a CA with the name of the issuer, whose key did not verify the certificate.
    pub is_bad_signature: bool,
}

impl CertificateRefusals {
    pub(crate) fn observe(&mut self, event: &Event, position: LinePosition, text: &[u8]) {
        if let Event::TlsFailed { channel: TlsChannel::Group, by, reason, .. } = event
            && matches!(reason, Expired | UnknownIssuer | SelfSigned | OtherCa | BadSignature | Unverified)
        {
            let latest = if *by == TlsSide::Own { &mut self.by_node } else { &mut self.by_peer };
            *latest = Some(EvidenceLine::new(position, text));
            if *by == TlsSide::Own {
                self.is_bad_signature = *reason == BadSignature;
            }
        }
    }
}
