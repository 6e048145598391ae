// SPDX-License-Identifier: Apache-2.0

/// The users of a route: lines of `NAME:HASH`, with hashes of crypt(3).
///
/// The web proxy of all namespaces computes these hashes, so their cost is limited. The file is a secret: a fault names a
/// line's number, never its content.
public struct PasswordFile: Sendable {
    public struct User: Hashable, Sendable {
        public var name: String
        public var hash: String
        /// Estimated CPU time of one check.
        public var milliseconds: Int
    }

    public struct Fault: Hashable, Sendable {
        public var message: String
        public var hint: String
    }

    /// The cost of bcrypt 12, the highest default of common libraries.
    public static let checkMillisecondsMax: Int = 250
    /// For all users of one namespace. HAProxy computes every hash once whenever it reads its configuration.
    public static let totalMillisecondsMax: Int = 4_000
    private static let roundsMax: Int = 100_000

    /// Without the lines that have a fault.
    public private(set) var users: [User] = []
    /// The first one.
    public private(set) var fault: Fault?

    /// - Parameter budget: milliseconds that all users may cost together.
    public init(_ content: SecretBytes, budget: Int = totalMillisecondsMax) {
        var left: Int = budget
        for (index, raw) in content.bytes.split(separator: 10, omittingEmptySubsequences: false).enumerated() {
            let line: ArraySlice<UInt8> = Self.trimmed(raw)
            guard let first = line.first, first != UInt8(ascii: "#") else { continue }
            func reject(_ why: String, _ hint: String) {
                fault = fault ?? Fault(message: "line \(index + 1) \(why)", hint: hint)
            }
            // Apache allows a comment after a second colon.
            let fields: [ArraySlice<UInt8>] = line.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
            let hash: ArraySlice<UInt8> = fields.count > 1 ? Self.trimmed(fields[1]) : []
            guard !fields[0].isEmpty, (fields[0] + hash).allSatisfy({ $0 > 0x20 && $0 != 0x7f }),
                let cost = Self.cost(of: hash)
            else {
                reject(
                    "is not NAME:HASH with a bcrypt, SHA-crypt, yescrypt or MD5-crypt hash",
                    "create the line with `htpasswd -nB NAME`, or the hash with `openssl passwd -6`")
                continue
            }
            guard cost <= Self.checkMillisecondsMax else {
                reject(
                    "has a hash that takes too much CPU time to check",
                    "use bcrypt with a cost of at most 12 (`htpasswd -nB -C 10 NAME`), or SHA-crypt with at most "
                        + "\(Self.roundsMax) rounds")
                continue
            }
            guard cost <= left else {
                reject(
                    "exceeds the CPU time that the password hashes of one namespace may take together",
                    "remove users, or use cheaper hashes: `htpasswd -nB NAME` allows 2,000 users")
                continue
            }
            left -= cost
            users.append(
                User(
                    name: String(decoding: fields[0], as: UTF8.self), hash: String(decoding: hash, as: UTF8.self),
                    milliseconds: cost))
        }
    }

    public var milliseconds: Int { users.reduce(0) { $0 + $1.milliseconds } }

    /// A file with only the accepted users.
    public var content: SecretBytes { SecretBytes(users.flatMap { "\($0.name):\($0.hash)\n".utf8 }) }

    private static func trimmed(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        var rest: ArraySlice<UInt8> = bytes.drop { $0 <= 0x20 }
        while let last = rest.last, last <= 0x20 { rest.removeLast() }
        return rest
    }

    /// - Returns: nil for an unknown method, and `Int.max` for a cost that is too high or cannot be read.
    private static func cost(of hash: ArraySlice<UInt8>) -> Int? {
        let parts: [String] = hash.split(separator: UInt8(ascii: "$"), omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
        guard hash.allSatisfy({ $0 < 0x80 }), parts.count >= 3, parts[0].isEmpty else { return nil }
        let parameters: String = parts[2]
        switch parts[1] {
        case "1": return 1
        case "2", "2a", "2b", "2x", "2y":
            guard let exponent = Int(parameters), (4...12).contains(exponent) else { return .max }
            return checkMillisecondsMax >> (12 - exponent) + (exponent < 8 ? 1 : 0)
        case "5", "6":
            guard parameters.hasPrefix("rounds=") else { return 3 }
            guard let rounds = Int(parameters.dropFirst("rounds=".count)), (0...roundsMax).contains(rounds) else {
                return .max
            }
            return rounds / 2_000 + 1
        case "y":
            // The settings that libxcrypt writes for its costs 1 to 7. Each doubles the memory and the time.
            let known: [String] = ["j75", "j85", "j7T", "j8T", "j9T", "jAT", "jBT"]
            return known.firstIndex(of: parameters).map { 2 << $0 } ?? .max
        default: return nil
        }
    }
}
