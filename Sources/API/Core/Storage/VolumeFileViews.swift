// SPDX-License-Identifier: Apache-2.0
public import Model

/// What is in one directory of a volume.
public struct VolumeFilesView: Hashable, Codable, Sendable {
    /// From the volume's root.
    public var path: String
    /// By name, the first ones.
    public var items: [VolumeFileView]
    /// How many there are.
    public var count: Int

    public init(path: String, items: [VolumeFileView], count: Int) {
        self.path = path
        self.items = items
        self.count = count
    }
}

public struct VolumeFileView: Hashable, Codable, Sendable {
    public enum Kind: String, Codable, Sendable, CaseIterable { case file, directory, link, pipe, socket, device }

    public var name: String
    public var kind: Kind
    /// Of a file's content.
    public var sizeBytes: Int64
    public var modifiedAt: Timestamp

    public init(name: String, kind: Kind, sizeBytes: Int64, modifiedAt: Timestamp) {
        self.name = name
        self.kind = kind
        self.sizeBytes = sizeBytes
        self.modifiedAt = modifiedAt
    }
}
