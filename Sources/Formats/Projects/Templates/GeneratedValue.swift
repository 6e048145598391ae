// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Crypto
internal import FoundationEssentials
internal import Model

/// The value that Coolify generates for a variable `SERVICE_KIND_NAME` or `SERVICE_KIND_LENGTH_NAME`.
enum GeneratedValue: Equatable, Sendable {
    case letters(count: Int)
    case withSymbols(count: Int)
    /// Starts with a letter, because databases reject other names of users.
    case user(isLowercase: Bool)
    case base64(bytes: Int)
    case hexadecimal(digits: Int)
    /// A JSON web token for Supabase, signed with the value of `signingVariable`.
    case token(role: String)

    static let signingVariable: String = "SERVICE_PASSWORD_JWT"
    private static let lower: [Character] = Array("abcdefghijklmnopqrstuvwxyz")
    private static let upper: [Character] = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ")
    private static let digits: [Character] = Array("0123456789")
    /// These need no quotes in a shell script and no escapes in a URL.
    private static let symbols: [Character] = Array("-_.!")

    init?(variable: String) {
        let parts: [String] = variable.split(separator: "_").map(String.init)
        guard parts.count >= 3, parts[0] == "SERVICE" else { return nil }
        let length: Int = parts.count > 3 ? ["64": 64, "128": 128][parts[2]] ?? 32 : 32
        switch parts[1] {
        // Coolify's `BASE64` is a random text.
        case "PASSWORD", "BASE64": self = .letters(count: length)
        case "PASSWORDWITHSYMBOLS": self = .withSymbols(count: length)
        case "USER", "LOWERCASEUSER": self = .user(isLowercase: parts[1] != "USER")
        case "REALBASE64": self = .base64(bytes: length)
        case "HEX": self = .hexadecimal(digits: length)
        case "SUPABASEANON": self = .token(role: "anon")
        case "SUPABASESERVICE": self = .token(role: "service_role")
        default: return nil
        }
    }

    var isToken: Bool { if case .token = self { true } else { false } }

    func make(signingKey: String, using random: inout some RandomNumberGenerator) -> String {
        func pick(_ count: Int, of set: [Character]) -> String {
            String((0..<count).map { _ in set[Int.random(in: set.indices, using: &random)] })
        }
        let plain: [Character] = Self.lower + Self.upper + Self.digits
        switch self {
        // Each class of characters occurs, because some apps require it.
        case .letters(let count):
            return pick(1, of: Self.upper) + pick(count - 3, of: plain) + pick(1, of: Self.digits)
                + pick(1, of: Self.lower)
        case .withSymbols(let count):
            return pick(1, of: Self.upper) + pick(count - 4, of: plain + Self.symbols) + pick(1, of: Self.symbols)
                + pick(1, of: Self.digits) + pick(1, of: Self.lower)
        case .user(let isLowercase):
            return pick(1, of: Self.lower) + pick(15, of: isLowercase ? Self.lower + Self.digits : plain)
        case .base64(let bytes):
            return Data((0..<bytes).map { _ in UInt8.random(in: 0...255, using: &random) }).base64EncodedString()
        case .hexadecimal(let count): return pick(count, of: Self.digits + Self.lower.prefix(6))
        case .token(let role):
            // With fixed times (2025 to 2125), a key always gives the same token, and a deploy restarts nothing.
            let claims: String = #"{"iss":"supabase","iat":1735689600,"exp":4891363200,"role":"\#(role)"}"#
            let signed: String = [#"{"typ":"JWT","alg":"HS256"}"#, claims].map { Self.forURL(Data($0.utf8)) }
                .joined(separator: ".")
            let code = HMAC<SHA256>.authenticationCode(
                for: Data(signed.utf8), using: SymmetricKey(data: Data(signingKey.utf8)))
            return "\(signed).\(Self.forURL(Data(code)))"
        }
    }

    private static func forURL(_ data: Data) -> String {
        data.base64EncodedString().replacingBytes("+", with: "-").replacingBytes("/", with: "_")
            .replacingBytes("=", with: "")
    }
}
