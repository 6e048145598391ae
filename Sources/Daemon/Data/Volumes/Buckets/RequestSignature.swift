// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import FoundationEssentials
package import Model

/// Signs requests to S3 and other services with AWS Signature Version 4. Pure.
///
/// Source: Amazon S3 API Reference, "Signature Calculations for the Authorization Header", whose examples are the tests.
package struct RequestSignature: Sendable {
    package typealias Field = (name: String, value: String)

    let credentials: BucketCredentials
    let region: String
    let time: Timestamp

    package init(credentials: BucketCredentials, region: String, time: Timestamp) {
        self.credentials = credentials
        self.region = region
        self.time = time
    }

    /// In the order it is signed in.
    package static func query(_ fields: [Field]) -> String {
        fields.map { (percentEncoded($0.name), percentEncoded($0.value)) }.sorted { $0 < $1 }.map { "\($0)=\($1)" }
            .joined(separator: "&")
    }

    /// - Parameters:
    ///   - path: and `query` encoded, as they are sent.
    ///   - authority: host, with its port unless that is the usual one.
    ///   - headers: besides those that this adds; names in lower case.
    ///   - digest: SHA-256 of the body.
    /// - Returns: all headers to send, but for `host`.
    package func headers(
        _ method: String, _ path: String, query: String, authority: String, _ headers: [Field] = [], digest: String,
        service: String = "s3"
    ) -> [Field] {
        let stamp = time.description.prefix(19).filter { $0.isNumber || $0 == "T" } + "Z"
        var sent = headers + [("x-amz-content-sha256", digest), ("x-amz-date", stamp)]
        if let token = credentials.token { sent.append(("x-amz-security-token", token.text)) }
        let signed = (sent + [("host", authority)]).sorted { $0.name < $1.name }
        let names = signed.map(\.name).joined(separator: ";")
        let request = [
            method, path, query, signed.map { "\($0.name):\($0.value)\n" }.joined(), names, digest,
        ].joined(separator: "\n")
        let day = String(stamp.prefix(8))
        let scope = [day, region, service, "aws4_request"]
        let text = ["AWS4-HMAC-SHA256", stamp, scope.joined(separator: "/"), Self.digest(Array(request.utf8))]
            .joined(separator: "\n")
        let key = scope.reduce(Array("AWS4\(credentials.key.text)".utf8)) { Self.code(of: $1, $0) }
        let signature = Hexadecimal.text(Self.code(of: text, key))
        sent.append(
            (
                "authorization",
                "AWS4-HMAC-SHA256 Credential=\(credentials.id)/\(scope.joined(separator: "/")),SignedHeaders=\(names),"
                    + "Signature=\(signature)"
            ))
        return sent
    }

    package static func digest(_ bytes: [UInt8]) -> String { Hexadecimal.text(SHA256.hash(data: bytes)) }

    private static func code(of text: String, _ key: [UInt8]) -> [UInt8] {
        Array(HMAC<SHA256>.authenticationCode(for: Array(text.utf8), using: SymmetricKey(data: key)))
    }
}
