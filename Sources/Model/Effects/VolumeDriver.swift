// SPDX-License-Identifier: Apache-2.0

/// Directories that outlive tasks. Idempotent; errors conform to `ReasonError`.
public protocol VolumeDriver: Sendable {
    /// Makes the volume when it is absent.
    func ensure(_ key: ObjectKey) async throws -> VolumeState

    /// Records that the volume holds data of its own and is never seeded from an image again.
    func markSeeded(_ key: ObjectKey) async throws

    /// Makes an empty directory beside the data of a volume, for what is to replace it. One of an earlier try goes.
    /// - Returns: its absolute path.
    func stage(_ key: ObjectKey) async throws -> String

    /// The staged files become the data of the volume in one step, and count as seeded; what it had is deleted.
    /// - Parameter label: takes effect in the same step. Nil keeps the volume's label.
    func replaceByStaged(_ key: ObjectKey, as label: DataLabel?) async throws

    /// What the disk has under the volume's name. Creates nothing.
    /// - Returns: nil if the data is absent.
    func inspect(_ key: ObjectKey) async throws -> StoredData?

    /// Stores a label beside the files that the volume has now. Creates the volume if its data is absent.
    func label(_ key: ObjectKey, as label: DataLabel) async throws

    /// Deletes what is staged. No error when nothing is.
    func discardStaged(_ key: ObjectKey) async throws

    /// Deletes the volume with its data. No error when it is absent.
    func delete(_ key: ObjectKey) async throws

    /// Gives a volume another name, with its data; what has files of it open keeps them. Nothing changes when it is absent, or
    /// empty while there is one of the new name; an error when both have files.
    func rename(_ key: ObjectKey, to name: String) async throws

    /// Renames a volume unless `name` exists already, and creates `name` empty if neither exists. So a repeated call never
    /// takes a newer volume that has the original name.
    func setAside(_ key: ObjectKey, as name: String) async throws

    /// Volumes present here, sorted.
    func list() async throws -> [ObjectKey]

    /// Bytes used, counted in blocks; nil when absent. Bounded: gives up with `deadlineExceeded` on huge trees.
    func usedBytes(_ key: ObjectKey) async throws -> Int64?
}

extension VolumeDriver {
    public func replaceByStaged(_ key: ObjectKey) async throws { try await replaceByStaged(key, as: nil) }
}

/// The identity of the data in a volume's directory.
public struct DataLabel: Hashable, Codable, Sendable {
    public var id: DataID
    /// The data that this data has replaced on purpose. The disk changes first, and this lets the state follow after a crash.
    public var replaces: DataID?

    public init(_ id: DataID, replaces: DataID? = nil) {
        self.id = id
        self.replaces = replaces
    }
}

public struct StoredData: Hashable, Sendable {
    /// Nil for an old directory that has none, and for files that someone else put there.
    public var label: DataLabel?
    public var hasFiles: Bool

    public init(label: DataLabel?, hasFiles: Bool) {
        self.label = label
        self.hasFiles = hasFiles
    }
}

public struct VolumeState: Hashable, Codable, Sendable {
    /// Absolute path of the data on this node.
    public var path: String
    public var isSeeded: Bool
    /// The ID that is stored on the disk beside the data; nil if there is none.
    public var dataId: DataID?

    public init(path: String, isSeeded: Bool) {
        self.path = path
        self.isSeeded = isSeeded
    }
}
