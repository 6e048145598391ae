// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model

/// What the snapshots of the repository `cluster` mean, and which of them expire. Pure.
struct RepositoryContents: Sendable {
    struct File: Hashable, Sendable {
        /// Of its snapshot.
        var id: String
        var name: String
        var tags: [String] = []

        func values(_ key: String) -> [String] {
            tags.filter { $0.hasPrefix("\(key)=") }.map { String($0.dropFirst(key.count + 1)) }
        }
    }

    /// The number of backups that are kept of those made after a change.
    static let changesKept: Int = 5
    /// The years 0 to 9999. A record with another time could not be read again.
    private static let validMilliseconds: Range<Int64> = -62_167_219_200_000..<253_402_300_800_000

    /// Oldest first. Of several with one name, the last one counts.
    var files: [File]

    static func stateName(_ id: String) -> String { "state-\(id).backup" }
    static func manifestName(_ id: String) -> String { "manifest-\(id).json" }
    static func imageName(_ digest: String) -> String { "image-\(digest.drop { $0 != ":" }.dropFirst()).tar" }
    static func directoryName(_ path: String, at time: Timestamp) -> String {
        "directory-\(HostPath.id(of: path))-\(time.milliseconds).tar"
    }

    /// The time of a directory's backup; nil for any other file.
    static func time(of name: String, directory path: String) -> Timestamp? {
        let number = name.dropLast(".tar".count).split(separator: "-").last.flatMap { Int64($0) }
        guard let number, validMilliseconds.contains(number) else { return nil }
        let time = Timestamp(milliseconds: number)
        return name == directoryName(path, at: time) ? time : nil
    }

    /// Newest first. The order comes from a counter, because the clocks of two leaders may differ.
    var backups: [ClusterBackupEntry] {
        let names: Set<String> = Set(files.map(\.name))
        return files.compactMap { file -> (number: Int, entry: ClusterBackupEntry)? in
            guard let (number, entry) = Self.entry(file), names.contains(Self.stateName(entry.id)) else { return nil }
            return (number, entry)
        }.sorted { $0.number > $1.number }.map(\.entry)
    }

    func has(image digest: String) -> Bool { files.contains { $0.name == Self.imageName(digest) } }

    /// The next backup, and the tags of its manifest. They repeat what listing and expiry need to know.
    /// - Parameter directories: the names of their files.
    func next(_ kind: ClusterBackupEntry.Kind, at time: Timestamp, images: [String], directories: [String] = []) -> (
        ClusterBackupEntry, [String]
    ) {
        let number: Int = (files.compactMap { Self.entry($0)?.number }.max() ?? 0) + 1
        let tags: [String] =
            ["backup=\(number)", "kind=\(kind.rawValue)", "at=\(time.milliseconds)"]
            + Set(images.map { "image=\(Self.imageTag(Self.imageName($0)))" }).sorted()
            + directories.map { "directory=\($0)" }
        return (ClusterBackupEntry(id: "\(number)", at: time, kind: kind), tags)
    }

    /// The files that no kept backup needs, also those that an interrupted backup has left.
    /// - Parameter pinned: the IDs of backups that stay in any case.
    func expired(keep: BackupRetention, pinned: Set<String> = []) -> [File] {
        let all: [ClusterBackupEntry] = backups
        // Without a complete backup, or with a manifest of a later version, nobody knows what is needed.
        guard !all.isEmpty, files.allSatisfy({ !$0.name.hasPrefix("manifest-") || Self.entry($0) != nil }) else {
            return []
        }
        let kept: [ClusterBackupEntry] = ClusterBackupEntry.Kind.allCases.flatMap { kind in
            let own: [ClusterBackupEntry] = all.filter { $0.kind == kind }
            return kind == .change ? Array(own.prefix(Self.changesKept)) : keep.kept(own, at: \.at)
        }
        let names: Set<String> = Set(
            pinned.union(kept.map(\.id)).flatMap { [Self.stateName($0), Self.manifestName($0)] })
        let images: Set<String> = Set(files.filter { names.contains($0.name) }.flatMap { $0.values("image") })
        let directories: Set<String> = Set(files.filter { names.contains($0.name) }.flatMap { $0.values("directory") })
        let newest: [String: String] = Dictionary(files.map { ($0.name, $0.id) }) { $1 }
        return files.filter { file in
            if file.name.hasPrefix("image-") {
                return !images.contains(Self.imageTag(file.name)) || newest[file.name] != file.id
            }
            if file.name.hasPrefix("directory-") { return !directories.contains(file.name) }
            return ["state-", "manifest-"].contains(where: file.name.hasPrefix) && !names.contains(file.name)
        }
    }

    private static func imageTag(_ name: String) -> String { String(name.dropFirst("image-".count).prefix(16)) }

    private static func entry(_ file: File) -> (number: Int, entry: ClusterBackupEntry)? {
        guard let number = file.values("backup").first.flatMap({ Int32($0) }), file.name == manifestName("\(number)"),
            let kind = file.values("kind").first.flatMap(ClusterBackupEntry.Kind.init),
            let time = file.values("at").first.flatMap({ Int64($0) }), validMilliseconds.contains(time)
        else { return nil }
        return (Int(number), ClusterBackupEntry(id: "\(number)", at: Timestamp(milliseconds: time), kind: kind))
    }
}
