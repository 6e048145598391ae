// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import HTTPTypes
internal import HummingbirdCore
internal import Model

/// The web UI's cookie: an expiry time, signed with the admin token. It opens only the UI, which changes nothing.
struct Login: Sendable {
    private static let prefix = "hivemind_fleet="
    private static let lifeSeconds: Int64 = 12 * 3600
    let adminToken: String

    private var key: SymmetricKey { SymmetricKey(data: Array(adminToken.utf8)) }

    func cookie(for request: Request) -> String {
        let expiry = String((Timestamp.now + Self.lifeSeconds * 1000).milliseconds)
        let signature = Hexadecimal.text(HMAC<SHA256>.authenticationCode(for: Array(expiry.utf8), using: key))
        let isHTTPS = request.headers.contains { $0.name.canonicalName == "x-forwarded-proto" && $0.value == "https" }
        return "\(Self.prefix)\(expiry).\(signature); Max-Age=\(Self.lifeSeconds); HttpOnly; SameSite=Strict"
            + (isHTTPS ? "; Secure" : "")
    }

    func accepts(_ request: Request) -> Bool {
        (request.headers[.cookie] ?? "").split { $0 == ";" || $0 == " " }.contains { cookie in
            let parts = cookie.dropFirst(Self.prefix.count).split(separator: ".")
            guard cookie.hasPrefix(Self.prefix), parts.count == 2, Int64(parts[0]) ?? 0 > Timestamp.now.milliseconds,
                let signature = Hexadecimal.bytes(String(parts[1]))
            else { return false }
            return HMAC<SHA256>.isValidAuthenticationCode(signature, authenticating: Array(parts[0].utf8), using: key)
        }
    }
}
