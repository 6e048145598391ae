// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Why restic did not do what it was asked, in its own words.
struct ResticFault: Hashable, Sendable {
    private static let reasonMax = 300

    var code: Problem.Code
    /// One line, without names and passwords of addresses.
    var reason: String

    /// - Parameters:
    ///   - text: what it wrote to its standard error.
    ///   - status: it ended with. Before restic 0.17 it is 1, whatever the matter is.
    init(_ text: String, status: Int32, hiding secrets: [Secret] = []) {
        let lines = text.split(whereSeparator: \.isNewline).map { Self.clean(String($0)) }.filter { !$0.isEmpty }
        func line(_ mark: String) -> String? {
            lines.last { $0.contains(mark) }.flatMap { line in
                line.firstRange(of: mark).map { String(line[$0.lowerBound...]) }
            }
        }
        let fatal = line("Fatal: ").map { String($0.dropFirst(7)) }
        let ssh = line("subprocess ssh: ").map { String($0.dropFirst(16)) }
        let all = lines.joined(separator: " ")
        func says(_ words: String...) -> Bool { words.contains { all.contains($0) } }
        if let locked = line("repository is already locked") {
            (code, reason) = (.busy, locked)
        } else if status == 11 {
            (code, reason) = (.busy, fatal ?? "it is locked")
        } else if status == 12 || says("wrong password or no key found") {
            (code, reason) = (.forbidden, fatal ?? "wrong password or no key found")
        } else if status == 10
            || says("unable to open config file")
                && says("no such file", "not exist", "404", "The specified key", "NoSuchBucket")
        {
            (code, reason) = (.notFound, fatal ?? "there is no repository")
        } else if says("no space left on device", "disk quota exceeded") {
            (code, reason) = (.noSpace, fatal ?? "no space left on device")
        } else {
            // What ssh says is more than that it has ended.
            (code, reason) = (.conflict, ssh ?? fatal ?? lines.last ?? "it ended with \(status)")
        }
        reason = String(Secret.hide(secrets, in: reason).prefix(Self.reasonMax))
    }

    private static func clean(_ line: String) -> String {
        let plain = String(String.UnicodeScalarView(line.unicodeScalars.filter { $0.value >= 32 && $0.value != 127 }))
        let parts = plain.split(separator: "://", omittingEmptySubsequences: false)
        return parts.dropFirst().reduce(String(parts.first ?? "")) { text, part in
            let host = part.prefix { !"/ \"".contains($0) }
            return "\(text)://\(host.lastIndex(of: "@").map { part[part.index(after: $0)...] } ?? part)"
        }
    }

    /// - Parameter secret: with the password.
    func problem(_ place: ResticPlace, _ secret: ObjectKey) -> Problem {
        let hint =
            switch code {
            case .busy: "try it when that is over; a lock that stays is taken off by `restic unlock --remove-all`"
            case .forbidden: "write its password into the secret: hivemind secret set \(secret.name)"
            case .notFound: "name the right one, or add --init to `hivemind volume backup`, and it is made"
            case .noSpace: "free space there, or keep fewer backups; those that are there stay"
            default: "see why, on the node of the volume: restic -r \(place.location) snapshots"
            }
        let text = code == .forbidden ? "secret `\(secret)` does not open `\(place)`" : "cannot use `\(place)`"
        return Problem(code, "\(text): \(reason)", hint: hint)
    }
}
