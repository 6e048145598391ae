// SPDX-License-Identifier: Apache-2.0
public import Model

/// What is in one directory of a volume.
public struct VolumeFilesView: Hashable, Codable, Sendable {
    /// From the volume's root.
    public var path: String
    /// The first 1,000 by name.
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

/// A file that is small enough for an editor.
public struct VolumeFileContent: Hashable, Codable, Sendable {
    public static let bytesMax: Int = 1 << 20

    /// Base64, up to 1 MiB.
    public var data: String
    /// Changes with the content. It is also the `ETag`.
    public var version: UInt64

    public init(data: String, version: UInt64) { (self.data, self.version) = (data, version) }
}

extension AppView {
    /// The services that must stop before the files of a volume are replaced. Nil stands for the whole app.
    public func runningServices(mounting volume: String) -> [String?] {
        let isGone: Bool = status == .deleting && replicas.running == 0
        guard status != .stopped, status != .completed, !isGone else { return [] }
        let users = services.filter { $0.spec.volumes(of: 1...max(1, $0.spec.replicas)).contains(volume) }
        guard !users.isEmpty, users.count < services.count else { return [nil] }
        // A service that runs once and has ended would run again at its start.
        return users.filter { $0.stopped != true && ($0.spec.restart != .no || $0.replicas.running > 0) }.map(\.name)
    }
}
