// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import HTTPClient
internal import Model
internal import SwiftASN1
internal import X509

/// ACME Renewal Information (RFC 9773): the authority suggests when to renew, and suggests "now" for a certificate that it revokes.
struct ACMERenewal: Hashable, Sendable {
    /// Nil if the authority has no suggestion.
    var window: ClosedRange<Timestamp>?
    /// Until the next check.
    var checkSeconds: Int

    static let checkSecondsDefault = 6 * 3600
    static let checkSecondsAfterError = 3600
    private static let checkSecondsLimits = 10...86_400

    /// The identifier by which the authority knows a certificate; nil if it has no authority key identifier.
    static func identifier(of certificate: Certificate) -> String? {
        guard let key = try? certificate.extensions.authorityKeyIdentifier?.keyIdentifier else { return nil }
        // As in the DER encoding, where a leading zero keeps the number positive.
        var serial: [UInt8] = Array(certificate.serialNumber.bytes.drop { $0 == 0 })
        if serial.first ?? 0x80 >= 0x80 { serial.insert(0, at: 0) }
        return "\(ACMEClient.base64URL(key)).\(ACMEClient.base64URL(serial))"
    }

    /// - Throws: `ACMEClient.Fault` if the authority cannot be reached or its answer is invalid.
    static func fetch(_ identifier: String?, with client: ACMEClient) async throws -> ACMERenewal {
        let none = ACMERenewal(window: nil, checkSeconds: checkSecondsDefault)
        guard let identifier, let base = try await client.directory().renewalInfo else { return none }
        let answer = try await client.send(HTTPRequest(url: base + (base.hasSuffix("/") ? "" : "/") + identifier))
        if answer.status == 404 { return none }
        guard answer.isSuccess else { throw ACMEClient.refusal(answer, isRegistration: false, isOrder: false) }
        struct Information: Decodable {
            struct Window: Decodable {
                var start: Timestamp
                var end: Timestamp
            }
            var suggestedWindow: Window
        }
        let window = try ACMEClient.decode(Information.self, answer).suggestedWindow
        guard window.start <= window.end else {
            throw ACMEClient.Fault(message: "the renewal window ends before it starts")
        }
        let seconds: Int = ACMEClient.retrySeconds(answer) ?? checkSecondsDefault
        return ACMERenewal(
            window: window.start...window.end,
            checkSeconds: min(max(seconds, checkSecondsLimits.lowerBound), checkSecondsLimits.upperBound))
    }

    /// A random time in the window, which spreads the authority's load. An earlier choice stays while it is in the window.
    func time(keeping chosen: Timestamp?) -> Timestamp? {
        guard let window else { return nil }
        if let chosen, window.contains(chosen) { return chosen }
        return window.lowerBound + Int64.random(in: 0...(window.upperBound - window.lowerBound))
    }
}
