// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import HopsModel

/// The keys of an S3 account.
public struct S3Keys: Sendable {
    let accessKey: String
    let secretKey: String
    let sessionToken: String?

    public init(accessKey: String, secretKey: String, sessionToken: String?) {
        (self.accessKey, self.secretKey, self.sessionToken) = (accessKey, secretKey, sessionToken)
    }

    /// The headers that sign a GET request with AWS Signature Version 4.
    /// - Parameters:
    ///   - path: percent-encoded.
    ///   - query: percent-encoded and sorted.
    func headers(host: String, path: String, query: String, region: String, time: Timestamp) -> [(String, String)] {
        let stamp = String(time.description.prefix(19).filter { $0 != "-" && $0 != ":" }) + "Z"
        var signed = [("host", host), ("x-amz-content-sha256", sha256("")), ("x-amz-date", stamp)]
        if let sessionToken { signed.append(("x-amz-security-token", sessionToken)) }
        let names = signed.map(\.0).joined(separator: ";")
        let request = ["GET", path, query, signed.map { "\($0):\($1)\n" }.joined(), names, sha256("")]
        let steps = [String(stamp.prefix(8)), region, "s3", "aws4_request"]
        let scope = steps.joined(separator: "/")
        let text = "AWS4-HMAC-SHA256\n\(stamp)\n\(scope)\n\(sha256(request.joined(separator: "\n")))"
        let signature = (steps + [text]).reduce(Array("AWS4\(secretKey)".utf8)) { key, step in
            Array(HMAC<SHA256>.authenticationCode(for: Array(step.utf8), using: SymmetricKey(data: key)))
        }
        let proof = "Credential=\(accessKey)/\(scope),SignedHeaders=\(names),Signature=\(hexadecimal(signature))"
        return signed + [("authorization", "AWS4-HMAC-SHA256 " + proof)]
    }
}

func sha256(_ text: String) -> String { hexadecimal(SHA256.hash(data: Array(text.utf8))) }

private func hexadecimal(_ bytes: some Sequence<UInt8>) -> String {
    bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
}
