// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// A secret or config in a deploy. Without `data` and `staged`, the stored content stays.
public struct ReleaseFile: Hashable, Codable, Sendable {
    public var kind: FileKind
    public var name: String
    /// The text of a config, or a sealed secret.
    public var data: String?
    /// The index of the `StageFile` command that has the content.
    public var staged: UInt64?
    /// The app does not own it: it is written only if it is missing.
    public var shared: Bool?
    /// The app does not own it, but new content is written: a rollback must not restore the old access keys of a backup.
    public var detached: Bool?

    public init(kind: FileKind, name: String, data: String? = nil, staged: UInt64? = nil, shared: Bool? = nil) {
        self.kind = kind
        self.name = name
        self.data = data
        self.staged = staged
        self.shared = shared
    }

    public var key: FileKey { FileKey(kind, name) }
}

/// Stores content for a deploy whose files do not fit into one log entry. It has no effect until a deploy names it.
public struct StageFile: Hashable, Codable, Sendable {
    public var kind: FileKind
    public var file: ObjectKey
    /// The text of a config, or a sealed secret.
    public var data: String

    public init(kind: FileKind, file: ObjectKey, data: String) {
        self.kind = kind
        self.file = file
        self.data = data
    }
}

enum AppFileTables {
    static let statements = """
        -- Secrets and configs that an app's deploys wrote, and that a rollback restores.
        CREATE TABLE IF NOT EXISTS app_files (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            kind TEXT NOT NULL,
            name TEXT NOT NULL,
            PRIMARY KEY (namespace, app, kind, name)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE IF NOT EXISTS staged_files (
            namespace TEXT NOT NULL,
            kind TEXT NOT NULL,
            name TEXT NOT NULL,
            version INTEGER NOT NULL,
            created_at INTEGER NOT NULL,
            bytes INTEGER NOT NULL,
            data TEXT NOT NULL,
            PRIMARY KEY (namespace, kind, name)
        ) STRICT;
        """

    static let tables = [("app_files", "namespace, app, kind, name"), ("staged_files", "namespace, kind, name")]
}

extension StateView {
    /// The secrets and configs that a rollback of the app restores: those that its deploys wrote.
    public func ownFiles(of app: ObjectKey) throws -> Set<FileKey> {
        Set(try recordedFiles(of: app) + unrecordedFiles(of: app))
    }

    func recordedFiles(of app: ObjectKey) throws -> [FileKey] {
        try db.rows(
            "SELECT kind, name FROM app_files WHERE namespace = ? AND app = ? ORDER BY kind, name",
            [app.namespace, app.name]
        ).compactMap { row in FileKind(rawValue: row.text("kind")).map { FileKey($0, row.text("name")) } }
    }

    /// The text of a config, or a sealed secret; nil if it does not exist.
    /// - Parameter version: nil for the newest.
    public func storedData(of file: FileKey, in namespace: String, version: UInt64? = nil) throws -> String? {
        let key = ObjectKey(namespace: namespace, name: file.name)
        switch (file.kind, version) {
        case (.config, let version?): return try config(key, version: version)
        case (.config, nil): return try config(key)?.data
        case (.secret, let version?): return try secret(key, version: version)?.sealedData
        case (.secret, nil): return try newestSecret(key)?.sealedData
        }
    }

    public func newestSecret(_ key: ObjectKey) throws -> SecretVersionRow? {
        return try db.row(
            "SELECT * FROM secret_versions WHERE namespace = ? AND name = ? ORDER BY version DESC LIMIT 1",
            [key.namespace, key.name]
        ).map(SecretVersionRow.init)
    }
}

extension FileKey {
    /// `shop.db` is a file of the Compose project `shop`, and of no use without it.
    func isNamed(after app: ObjectKey) -> Bool { name.utf8.starts(with: "\(app.name).".utf8) }

    /// The copy of a file that a project mounts has a hash at the end of its name. Digits alone may be a date.
    var isOfMountedFile: Bool {
        let hash: Substring = name.split(separator: "-").last ?? ""
        return (7...8).contains(hash.count) && hash.allSatisfy(\.isHexDigit) && !hash.allSatisfy(\.isNumber)
    }
}

extension RolloutRow {
    /// The index of the command that began it; nil if a new version of a secret or config did.
    public var deployIndex: UInt64? { UInt64(id.dropFirst("deploy-".count)) }
}
