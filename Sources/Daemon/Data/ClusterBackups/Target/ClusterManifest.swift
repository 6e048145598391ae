// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import FoundationEssentials
internal import Model

/// Describes one backup of the state, and has the keys of everything else in the target. It is written after the state
/// and the images, so a backup without one is incomplete.
struct ClusterManifest: Hashable, Codable, Sendable {
    static let currentFormat: Int = 1

    var format: Int = ClusterManifest.currentFormat
    /// Of the program that wrote it.
    var version: String = BuildInfo.version
    var clusterId: String
    var createdAt: Timestamp
    /// The writer's cluster key, which decrypts the secrets in the state. After a restore, several codes open the
    /// repository.
    var recoveryCode: Secret
    var dataKey: Secret
    var rule: ClusterBackupRule
    /// The secret that the target's credentials were copied from.
    var credentials: ObjectKey?
    var images: [ClusterBackupImage]
    /// Nil for none.
    var directories: [DirectoryBackup]?
    /// Nil in old backups.
    var apps: BackedUpApps?

    static func decode(_ bytes: [UInt8]) throws -> ClusterManifest {
        struct Head: Decodable {
            var format: Int
            var version: String
        }
        if let head = try? JSON.decodeForeign(Head.self, from: bytes), head.format > currentFormat {
            throw Problem(
                .conflict, "the backup has format \(head.format), but this version reads format \(currentFormat)",
                hint: "install the version that wrote it: \(Validation.shown(head.version))")
        }
        guard let manifest = try? JSON.decode(ClusterManifest.self, from: Data(bytes)),
            (1...ClusterBackupRule.keepMax).contains(manifest.rule.keep)
        else {
            throw Problem(.conflict, "the manifest of the backup is damaged", hint: "use an older backup")
        }
        return manifest
    }
}
