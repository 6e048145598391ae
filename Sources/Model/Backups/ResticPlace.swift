// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// `restic:` and a repository as restic spells it: `restic:/mnt/backup`, `restic:s3:https://host/bucket`,
/// `restic:rest:https://host/` or `restic:sftp:user@host:/path`.
public struct ResticPlace: Hashable, Sendable, CustomStringConvertible {
    public static let scheme = "restic:"

    /// Without slashes at its end.
    public var location: String

    /// - Throws: `badRequest`, saying what is wrong with it.
    public init(_ text: String) throws(Problem) {
        let location = text.dropFirst(Self.scheme.count)
        let kind = ["/", "s3:", "rest:http://", "rest:https://", "sftp:"].first { location.hasPrefix($0) }
        let parts = location.splitBytes(at: "/")
        guard text.hasPrefix(Self.scheme), let kind, !parts.isEmpty, location.count > kind.count else {
            throw Problem(
                .badRequest, "\(Validation.shown(text)) is not a restic repository",
                hint: "use restic:/mnt/restic, restic:s3:https://host/bucket, restic:rest:https://host:8000 or "
                    + "restic:sftp:user@host:/path")
        }
        // A host that begins so would be an option of ssh.
        let host: String = location.dropFirst(kind.count).splitBytes(at: "/").first ?? ""
        let words: [String] = host.splitBytes(at: ":").flatMap { $0.splitBytes(at: "@") }
        let isOption = kind == "sftp:" && words.contains { $0.hasBytePrefix("-") }
        guard text.utf8.count <= 900, !parts.contains("."), !parts.contains(".."), !isOption,
            !text.unicodeScalars.contains(where: Validation.isControl)
        else { throw Problem(.badRequest, "invalid repository location \(Validation.shown(text))") }
        guard ["/", "sftp:"].contains(kind) || !parts.prefix(2).contains(where: { $0.containsBytes("@") }) else {
            throw Problem(
                .badRequest, "the repository URL must not contain a password",
                hint: "add RESTIC_REST_USERNAME=… and RESTIC_REST_PASSWORD=… to the secret that has "
                    + "RESTIC_PASSWORD=…")
        }
        var spelled = kind == "/" ? "/" + parts.joined(separator: "/") : String(location)
        while spelled.hasSuffix("/") { spelled.removeLast() }
        self.location = spelled
    }

    public var description: String { Self.scheme + location }

    /// On a disk of the node.
    public var isLocal: Bool { location.hasPrefix("/") }
}
