// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HTTPClient
internal import Programs
internal import Synchronization

/// Extracts the large layers of one image concurrently, each into a directory that later becomes its snapshot.
///
/// containerd needs a layer's parent to be complete before it starts. This is only a shortcut: containerd unpacks every
/// layer that fails here, and reports the errors.
final class StagedLayers: Sendable {
    /// A smaller layer gains less time than the staging directory costs.
    static let bytesMin: Int64 = 2 << 20
    private static let slots: FairSlots = FairSlots(
        limits: FairQueue.Limits(slots: 8, slotsPerShare: 4, waitingPerShare: ImageLimits.layersMax))

    private let directory: String
    /// By the digest of the blob.
    private let wanted: [String: LayerExtraction]
    private let diffIDs: Mutex<[String: String]> = Mutex([:])

    /// - Parameter directory: on the file system of the snapshots. Its owner deletes it.
    init(_ wanted: [String: LayerExtraction] = [:], in directory: String = "") {
        self.wanted = wanted
        self.directory = directory
    }

    /// Call it at most once for each layer, after its blob is stored.
    /// - Throws: the reason why the layer is left to containerd.
    func extract(_ layer: Descriptor) async throws {
        guard let extraction = wanted[layer.digest] else { return }
        let path = "\(directory)/\(layer.digest)"
        let diffID = try await Self.slots.withSlot(for: HTTPClient.share ?? "", within: nil) {
            try await withDeadline(Unpacker.limit(for: layer), CancellationError()) {
                try await extraction.run(into: path)
            }
        }
        diffIDs.withLock { $0[layer.digest] = diffID }
    }

    /// Replaces the empty directory of a new snapshot with the layer's files.
    /// - Returns: false if the layer is not here, or has another diff ID.
    func move(_ layer: Descriptor, diffID: String, to target: String) -> Bool {
        guard diffIDs.withLock({ $0.removeValue(forKey: layer.digest) }) == diffID else { return false }
        return rename("\(directory)/\(layer.digest)", target) == 0
    }
}
