// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Which files of a model are fetched, to which nodes, and what is missing there. Pure.
public enum WeightsPlan {
    /// All of them go through the log in one entry.
    public static let filesMax = 2_000
    /// A disk that is fuller would soon stop everything else on its node.
    public static let fullPercent: Int64 = 90
    /// Others write there while files come: as long as the rest fits below this, they go on.
    public static let stopPercent: Int64 = 95

    /// A node that could take a model, and its disk.
    public struct Room: Hashable, Sendable {
        public var node: NodeID
        public var name: String
        public var freeBytes: Int64
        public var totalBytes: Int64

        public init(node: NodeID, name: String, freeBytes: Int64, totalBytes: Int64) {
            self.node = node
            self.name = name
            self.freeBytes = freeBytes
            self.totalBytes = totalBytes
        }

        /// Whether the disk is not too full afterwards.
        public func takes(_ bytes: Int64, upTo percent: Int64 = fullPercent) -> Bool {
            let usedMax = totalBytes / 100 * percent
            return bytes <= usedMax - (totalBytes - freeBytes)
        }

        /// Why it takes no model of that size; nil when it does.
        public func refusal(of bytes: Int64, upTo percent: Int64 = fullPercent) -> Problem? {
            guard !takes(bytes, upTo: percent) else { return nil }
            return Problem(
                .noSpace,
                "the model files need \(bytes >> 20) MiB, which would fill the disk of node `\(name)` to more than "
                    + "\(percent) % (\(freeBytes >> 20) MiB free)",
                hint: "free up space on that node, choose another node with --node, or select fewer files with "
                    + "--include")
        }
    }

    /// What the disk of a node still has to take for models that are on their way there.
    /// - Parameter left: for volumes that the node fills already, as it says.
    public static func comingBytes(to node: NodeID, among models: [WeightsRow], left: [ObjectKey: Int64]) -> Int64 {
        var bytes: Int64 = 0
        for model in models {
            for volume in model.volumes where volume.node == node && !volume.phase.isOver {
                bytes += left[volume.key] ?? model.sizeBytes
            }
        }
        return bytes
    }

    /// - Throws: `badRequest` when nothing is left; `conflict` for what cannot be kept or lies elsewhere than in a volume.
    public static func select(_ files: [WeightsFile], _ selection: FileSelection) throws(Problem) -> [WeightsFile] {
        let chosen = files.filter { selection.contains($0.path) }
        guard !chosen.isEmpty else {
            throw Problem(
                .badRequest,
                files.isEmpty ? "the model has no files" : "none of the model's files match the selection",
                hint: "run `hivemind model info` to list the files; use patterns such as '*.safetensors'")
        }
        guard chosen.count <= filesMax else {
            throw Problem(
                .conflict, "the model has \(chosen.count) files, more than the limit of \(filesMax)",
                hint: "select fewer files: --include '*.safetensors' --include '*.json'")
        }
        var seen: Set<String> = []
        for file in chosen {
            let isNew = seen.insert(file.path).inserted
            guard
                let fault = WeightsFile.fault(ofPath: file.path) ?? (isNew ? nil : "is listed twice")
                    ?? (file.sizeBytes < 0 ? "has no size" : nil)
            else { continue }
            throw Problem(
                .conflict, "the hub lists a file \(Validation.shown(file.path)), which \(fault)",
                hint: "nothing was downloaded; if you trust the other files, skip this file with --exclude")
        }
        return chosen.sorted { $0.path < $1.path }
    }

    /// The node with the most room, of those whose disks would not be too full.
    /// - Throws: `noSpace` when all would be, `conflict` when there is none.
    public static func choose(_ rooms: [Room], for bytes: Int64) throws(Problem) -> Room {
        func most(_ rooms: [Room]) -> Room? { rooms.max { ($0.freeBytes, $1.name) < ($1.freeBytes, $0.name) } }
        if let best = most(rooms.filter { $0.takes(bytes) }) { return best }
        throw most(rooms)?.refusal(of: bytes)
            ?? Problem(.conflict, "no available node has reported its free disk space", hint: "hivemind node ls")
    }

    /// What a node has to do for a volume.
    public enum Missing: Hashable, Sendable {
        /// Its size is right: whether its content is, too, is seen by reading it.
        case check(WeightsFile)
        case fetch(WeightsFile)
    }

    /// Largest first, so that the last ones are short.
    /// - Parameter present: sizes of what is in the volume, by path.
    public static func missing(_ files: [WeightsFile], present: [String: Int64]) -> [Missing] {
        files.sorted { ($1.sizeBytes, $0.path) < ($0.sizeBytes, $1.path) }.map { file in
            present[file.path] == file.sizeBytes ? .check(file) : .fetch(file)
        }
    }

    /// The volume that a copy is made from.
    public enum Source: Hashable, Sendable {
        case volume(WeightsVolumeRow, NodeRow)
        /// Its node may come back.
        case later
        case nowhere
    }

    public static func source(
        for volume: WeightsVolumeRow, among all: [WeightsVolumeRow], _ nodes: [NodeRow]
    ) -> Source {
        let ready = all.filter { $0.phase == .ready && $0.key != volume.key }.compactMap { other in
            nodes.first { $0.id == other.node }.map { (other, $0) }
        }
        if let (other, node) = ready.first(where: { $0.1.liveness == .ready }) { return .volume(other, node) }
        return ready.isEmpty ? .nowhere : .later
    }

    /// A file with the same content in another volume.
    public struct Copy: Hashable, Sendable {
        public var file: WeightsFile
        public var volume: ObjectKey
        public var node: NodeRow

        public init(file: WeightsFile, volume: ObjectKey, node: NodeRow) {
            self.file = file
            self.volume = volume
            self.node = node
        }
    }

    /// Of one file, more are not tried.
    private static let copiesMax = 4

    /// What other volumes have of the files that one wants, by path: on its own node first, then in its namespace.
    /// - Parameter phases: of volumes that are looked at. Those that are being filled may have a file or not.
    /// - Complexity: all files of all models.
    public static func copies(
        of files: [WeightsFile], for volume: WeightsVolumeRow, among models: [WeightsRow], _ nodes: [NodeRow],
        in phases: Set<WeightsVolumeView.Phase> = [.ready]
    ) -> [String: [Copy]] {
        struct Place {
            var rank: Int
            var key: ObjectKey
            var node: NodeRow
            var model: WeightsRow
        }
        var places: [Place] = []
        for model in models {
            for other in model.volumes where phases.contains(other.phase) && other.key != volume.key {
                guard let node = nodes.first(where: { $0.id == other.node && $0.liveness == .ready }) else { continue }
                let distance = node.id == volume.node ? 0 : 2
                let rank = distance + (other.key.namespace == volume.key.namespace ? 0 : 1)
                places.append(Place(rank: rank, key: other.key, node: node, model: model))
            }
        }
        places.sort { ($0.rank, $0.key) < ($1.rank, $1.key) }
        var paths: [String: [String]] = [:]
        for file in files { if let digest = file.digest { paths[digest, default: []].append(file.path) } }
        let own = volume.key.sibling(volume.weights)
        var copies: [String: [Copy]] = [:]
        for place in places {
            for file in place.model.files {
                // Some hubs know no digests: then only the model itself has the same file.
                let same: [String] = place.model.key == own ? [file.path] : file.digest.flatMap { paths[$0] } ?? []
                for path in same where (copies[path]?.count ?? 0) < copiesMax {
                    copies[path, default: []].append(Copy(file: file, volume: place.key, node: place.node))
                }
            }
        }
        return copies
    }
}
