// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
package import Model

/// A key file that lets one more password open the repository of the cluster's state.
///
/// `restic key add` spends about five seconds on tuning its key derivation. It runs on a local copy of the repository's
/// keys, so that this time can overlap with a restore, which must not change the target yet.
package struct PreparedKey: Sendable {
    private static let folder: String = "\(ClusterTarget.statePath)/keys"
    private static let configPath: String = "\(ClusterTarget.statePath)/config"
    /// Restic tries no more.
    private static let keysMax: Int = 20

    private let path: String
    private let bytes: [UInt8]
    /// Identifies the repository. In another one, this key would make restic report damage.
    private let config: [UInt8]?

    /// Only reads the target, which must have `hasFiles`.
    /// - Parameter scratch: an empty directory.
    package init(for newPassword: Secret, of source: TargetConnection, password: Secret, scratch: String) async throws {
        let copy = TargetConnection(ClusterTarget(url: scratch), credentials: nil, secret: nil)
        try FileManager.default.createDirectory(atPath: "\(scratch)/\(Self.folder)", withIntermediateDirectories: true)
        let known = Array(try await source.listFiles(in: Self.folder).prefix(Self.keysMax))
        for path in known + [Self.configPath] {
            if let bytes = try await source.readFile(path) { try await copy.writeFile(path, bytes) }
        }
        try await copy.repository(ClusterTarget.statePath, password: password).addPassword(newPassword)
        guard let path = try await copy.listFiles(in: Self.folder).first(where: { !known.contains($0) }),
            let bytes = try await copy.readFile(path)
        else { throw Problem(.internal, "`restic key add` wrote no key") }
        self.path = path
        self.bytes = bytes
        config = try await copy.readFile(Self.configPath)
    }

    /// Does nothing if the target has another repository by now. Safe to repeat.
    package func store(in target: TargetConnection) async throws {
        guard target.hasFiles, try await target.readFile(Self.configPath) == config else { return }
        try await target.writeFile(path, bytes)
    }
}
