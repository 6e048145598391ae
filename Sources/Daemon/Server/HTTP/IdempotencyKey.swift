// SPDX-License-Identifier: Apache-2.0
internal import HTTPTypes
internal import Model

/// `Idempotency-Key`: a client that repeats a POST with the same key gets the answer of the first one, and nothing happens
/// twice, also when the daemon was killed in between.
enum IdempotencyKey {
    static let header = HTTPField.Name("Idempotency-Key")

    /// - Returns: nil for a request without the header, and for methods that may be repeated anyway.
    /// - Throws: `badRequest` for a key that cannot be kept.
    static func of(_ request: APIRequest, _ route: Route, path: String) throws(Problem) -> String? {
        guard route.method == .post, let header, let key = request.headers[header] else { return nil }
        guard (1...128).contains(key.utf8.count), key.utf8.allSatisfy({ (33...126).contains($0) }) else {
            throw Problem(
                .badRequest, "Idempotency-Key must be 1 to 128 visible ASCII characters", hint: "use a random UUID")
        }
        // The same key on another resource is another request.
        return "\(path) \(try request.namespace()) \(key)"
    }
}
