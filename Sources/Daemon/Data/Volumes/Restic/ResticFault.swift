// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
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
        let lines = text.split(whereSeparator: \.isNewline).map { Self.clean(Self.message(in: $0)) }.filter {
            !$0.isEmpty
        }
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
            (code, reason) = (.busy, fatal ?? "the repository is locked")
        } else if status == 12 || says("wrong password or no key found") {
            (code, reason) = (.forbidden, fatal ?? "wrong password or no key found")
        } else if status == 10
            || says("unable to open config file")
                && says("no such file", "not exist", "404", "The specified key", "NoSuchBucket")
        {
            (code, reason) = (.notFound, fatal ?? "the repository does not exist")
        } else if says("no space left on device", "disk quota exceeded") {
            (code, reason) = (
                .noSpace,
                fatal.flatMap { $0.contains("space") || $0.contains("quota") ? $0 : nil } ?? "no space left on device"
            )
        } else {
            // After errors in single files, the last line only sums them up.
            let isSummary: Bool = status == 3 || fatal?.hasPrefix("There were ") == true
            let detail: String? = isSummary ? lines.dropLast().last : nil
            // What ssh says is more than that it has ended.
            (code, reason) = (.conflict, ssh ?? detail ?? fatal ?? lines.last ?? "restic exited with code \(status)")
        }
        reason = String(Secret.hide(secrets, in: reason).prefix(Self.reasonMax))
    }

    /// With `--json`, restic wraps each error in an object.
    private static func message(in line: Substring) -> String {
        struct Cause: Decodable { var message: String? }
        struct Report: Decodable { var message: String?, error: Cause? }
        let report: Report? = try? JSON.decodeForeign(Report.self, from: Array(line.utf8))
        return report?.message ?? report?.error?.message ?? String(line)
    }

    private static func clean(_ line: String) -> String {
        let plain = String(String.UnicodeScalarView(line.unicodeScalars.filter { $0.value >= 32 && $0.value != 127 }))
        let parts = plain.split(separator: "://", omittingEmptySubsequences: false)
        return parts.dropFirst().reduce(String(parts.first ?? "")) { text, part in
            let host = part.prefix { !"/ \"".contains($0) }
            return "\(text)://\(host.lastIndex(of: "@").map { part[part.index(after: $0)...] } ?? part)"
        }
    }

    /// - Parameter secret: with the password; nil for a repository in the target of the cluster's backups.
    func problem(_ place: ResticPlace, _ secret: ObjectKey?) -> Problem {
        guard let secret else {
            let hint: Hint =
                switch code {
                case .busy: "try again when the other operation has finished; a stale lock expires after 30 minutes"
                case .forbidden: "the repository belongs to another cluster, or its key file is damaged"
                case .noSpace: "free space at the target, or keep fewer backups; existing backups are not deleted"
                default: "check the target, then run `\(FixAction(.clusterBackup))`"
                }
            return Problem(code, "cannot use `\(place)`: \(reason)", advice: hint)
        }
        let hint: Hint =
            switch code {
            case .busy:
                "try again when the other operation has finished; to remove a stale lock, run `restic unlock --remove-all`"
            case .forbidden: "store the repository password in the secret: \(FixAction(.secretSet, secret))"
            case .notFound: "check the repository location, or add --init to `hivemind volume backup` to create it"
            case .noSpace:
                "free disk space at the backup destination, or keep fewer backups; existing backups are not deleted"
            default: "to see the cause, run this on the volume's node: restic -r \(place.location) snapshots"
            }
        let text =
            code == .forbidden ? "secret `\(secret)` has the wrong password for `\(place)`" : "cannot use `\(place)`"
        return Problem(code, "\(text): \(reason)", advice: hint)
    }
}
