// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import FoundationEssentials
package import Model
package import Replication
package import Store

/// A target of cluster backups whose keys the cluster keeps. A former target stays, so that its backups can be restored.
package struct StoredTarget: Hashable, Codable, Sendable {
    /// The sealed part is `TargetKeys`.
    package static let records: RecordType<String, StoredTarget> = RecordType(
        "cluster_backup_target", coding: .snakeCase)

    package var target: ClusterTarget
    /// The secret that the credentials were copied from.
    package var secret: ObjectKey?
    /// The version of that secret which a restore has brought back. The keys that the restore was given replace it.
    package var outdatedVersion: UInt64?
    /// Set on the source of a restore, which is only read. Maps a namespace of this cluster to the namespace whose
    /// backups it may read. If it is empty, each namespace may read its own.
    package var readers: [String: String]?

    package init(target: ClusterTarget, secret: ObjectKey?, readers: [String: String]? = nil) {
        (self.target, self.secret, self.readers) = (target, secret, readers)
    }

    /// The key of a target that the cluster writes to.
    package static func key(of target: ClusterTarget) -> String {
        "target-" + Hexadecimal.text(Array(SHA256.hash(data: Array(target.url.utf8)).prefix(16)))
    }

    /// The path of a place below the target, if the namespace may use it.
    package func path(of place: String, for namespace: String) -> String? {
        guard let part = target.part(at: place) else { return nil }
        guard let readers, !readers.isEmpty else { return part.namespace == namespace ? part.path : nil }
        return readers[namespace] == part.namespace ? part.path : nil
    }
}

package struct TargetKeys: Hashable, Codable, Sendable {
    package var credentials: SecretBytes?
    /// Random. The passwords of the volumes' and databases' repositories are derived from it.
    package var dataKey: Secret

    /// - Parameter dataKey: nil for a new one.
    package init(credentials: SecretBytes?, dataKey: Secret?) {
        self.credentials = credentials
        self.dataKey = dataKey ?? Secret(Hexadecimal.text(ClusterKey().bytes))
    }

    package init(sealed: String?, key: ClusterKey) throws {
        self = try JSON.decode(TargetKeys.self, from: Data(try key.open(sealed ?? "").utf8))
    }

    package func sealed(with key: ClusterKey) throws -> String {
        try key.seal(String(decoding: try JSON.encode(self), as: UTF8.self))
    }

    /// - Parameter path: of a repository below the target.
    package func password(of path: String) -> Secret {
        let code = HMAC<SHA256>.authenticationCode(
            for: Array(path.utf8), using: SymmetricKey(data: Array(dataKey.text.utf8)))
        return Secret(Hexadecimal.text(Array(code)))
    }
}
