// SPDX-License-Identifier: Apache-2.0
internal import NIOCore
internal import NIOSSL

/// Errors of a connection in words an operator can act on.
enum TLSFault {
    static func explain(_ error: any Error) -> PeerError {
        if let error = error as? PeerError { return error }
        if let error = error as? NIOSSLError {
            switch error {
            case .uncleanShutdown: return PeerError(.connectionLost, "the peer closed the connection")
            case .handshakeFailed(let inner): return handshake(inner)
            default: return PeerError(.insecure, "TLS failed: \(error)")
            }
        }
        if let error = error as? BoringSSLError { return handshake(error) }
        if error is NIOSSLCloseTimedOutError {
            return PeerError(.connectionLost, "the peer closed the connection without a TLS shutdown")
        }
        if let error = error as? IOError { return PeerError(.connectionLost, "the connection failed: \(error)") }
        return PeerError(.connectionLost, "the connection failed: \(error)")
    }

    /// The other side closed the connection during the handshake, without a TLS alert.
    static func isEarlyClose(_ error: any Error) -> Bool {
        guard case .handshakeFailed(.sslError(let stack))? = error as? NIOSSLError else { return false }
        return stack.contains(.eofDuringHandshake)
    }

    private static let causes: [(mark: String, text: String)] = [
        ("ALERT_CERTIFICATE_EXPIRED", "the peer rejected this member's certificate as expired or not yet valid"),
        ("ALERT_UNKNOWN_CA", "the peer does not trust the certificate authority of this member's certificate"),
        ("ALERT_CERTIFICATE_REQUIRED", "the peer requires a certificate, but none was presented"),
        ("ALERT_UNSUPPORTED_CERTIFICATE", "the peer rejected this member's certificate as not valid for this purpose"),
        ("ALERT_BAD_CERTIFICATE", "the peer rejected this member's certificate"),
        ("ALERT_CERTIFICATE_UNKNOWN", "the peer rejected this member's certificate"),
        ("ALERT_CERTIFICATE_REVOKED", "the peer rejected this member's certificate as revoked"),
        ("ALERT_PROTOCOL_VERSION", "the two sides have no TLS version in common; TLS 1.3 is required"),
        (
            "CERTIFICATE_VERIFY_FAILED",
            "the peer's certificate was rejected: it is not signed by this cluster's certificate authority, has "
                + "expired, or is not valid for this purpose"
        ),
        ("PEER_DID_NOT_RETURN_A_CERTIFICATE", "the peer presented no certificate"),
        ("UNSUPPORTED_PROTOCOL", "the peer uses an older TLS version; TLS 1.3 is required"),
        ("WRONG_VERSION_NUMBER", "the peer does not use TLS"),
        ("HTTP_REQUEST", "the peer uses plain HTTP, not TLS"),
        ("UNEXPECTED_RECORD", "the peer does not use TLS"),
        ("EOF during handshake", "the peer closed the connection during the TLS handshake"),
    ]

    private static func handshake(_ error: BoringSSLError) -> PeerError {
        let text = "\(error)"
        let known = causes.first { text.contains($0.mark) }
        return PeerError(.insecure, known?.text ?? "TLS failed: \(text.prefix(300))")
    }
}
