// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import FoundationEssentials

/// The keys of an S3 account.
public struct S3Keys: Sendable {
    package let accessKey: String
    package let secretKey: String
    package let sessionToken: String?

    package init(accessKey: String, secretKey: String, sessionToken: String?) {
        (self.accessKey, self.secretKey, self.sessionToken) = (accessKey, secretKey, sessionToken)
    }
}

/// Signs requests to S3 and other services with AWS Signature Version 4. Pure.
///
/// Source: Amazon S3 API Reference, "Signature Calculations for the Authorization Header", whose examples are the tests.
package struct RequestSignature: Sendable {
    package typealias Field = (name: String, value: String)

    private let keys: S3Keys
    private let region: String
    private let stamp: String

    /// - Parameter time: RFC 3339, in UTC.
    package init(keys: S3Keys, region: String, time: String) {
        self.keys = keys
        self.region = region
        stamp = time.prefix(19).filter { $0.isNumber || $0 == "T" } + "Z"
    }

    /// - Parameters:
    ///   - path: percent-encoded.
    ///   - query: percent-encoded and sorted.
    ///   - authority: the host, with its port unless that is the default.
    ///   - headers: further headers to sign, with names in lower case.
    ///   - digest: SHA-256 of the body.
    /// - Returns: all headers to send, except `host`.
    package func headers(
        _ method: String, _ path: String, query: String, authority: String, _ headers: [Field] = [], digest: String,
        service: String = "s3"
    ) -> [Field] {
        var sent = headers + [("x-amz-content-sha256", digest), ("x-amz-date", stamp)]
        if let token = keys.sessionToken { sent.append(("x-amz-security-token", token)) }
        let signed = (sent + [("host", authority)]).sorted { $0.name < $1.name }
        let names = signed.map(\.name).joined(separator: ";")
        let lines = signed.map { "\($0.name):\($0.value)\n" }.joined()
        let request = [method, path, query, lines, names, digest].joined(separator: "\n")
        let steps = [String(stamp.prefix(8)), region, service, "aws4_request"]
        let scope = steps.joined(separator: "/")
        let text = "AWS4-HMAC-SHA256\n\(stamp)\n\(scope)\n\(Self.digest(Array(request.utf8)))"
        let signature = (steps + [text]).reduce(Array("AWS4\(keys.secretKey)".utf8)) { key, step in
            Array(HMAC<SHA256>.authenticationCode(for: Array(step.utf8), using: SymmetricKey(data: key)))
        }
        let proof = "Credential=\(keys.accessKey)/\(scope),SignedHeaders=\(names),Signature=\(hexadecimal(signature))"
        return sent + [("authorization", "AWS4-HMAC-SHA256 " + proof)]
    }

    package static func digest(_ bytes: [UInt8]) -> String { hexadecimal(SHA256.hash(data: bytes)) }
}

private func hexadecimal(_ bytes: some Sequence<UInt8>) -> String {
    bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
}
