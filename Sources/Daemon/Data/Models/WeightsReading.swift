// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Sessions
internal import Store
internal import Synchronization

/// Opens files of models in volumes of this node, for its other volumes and for other nodes.
struct WeightsReading: Sendable {
    let node: NodeID
    let state: StateMachine
    let volumes: any VolumeDriver
    /// For other nodes, which wait for what this one fetches. Its own volumes fetch a file one after the other.
    var desk: WeightsDesk?

    /// - Parameter offset: where it begins.
    /// - Throws: `conflict` when the volume does not have the file, as far as is known here; `busy` while it comes from a hub.
    func open(_ file: WeightsFile, of volume: ObjectKey, at offset: Int64) async throws -> WeightsFileSession {
        let (isReady, hub) = try await check(file, of: volume)
        if !isReady, desk?.isFetching(file, from: hub) == true {
            throw Problem(
                .busy, "`\(file.path)` is still being downloaded to volume `\(volume)`", hint: "try again in a moment")
        }
        let folder = WeightsFolder(path: try await volumes.ensure(volume).path)
        let content = try await folder.content(of: file)
        // Another revision may have left a file of that name.
        let isWhole = isReady ? true : try await folder.sizes(of: [file])[file.path] == file.sizeBytes
        // This node deletes nothing before its state says so: what is open now was there.
        _ = try await check(file, of: volume)
        guard let content, isWhole else { throw Self.absent(file, volume) }
        return WeightsFileSession(content, in: folder, at: offset)
    }

    /// Only files of models are given, whatever else is in the volume. While others come, those that are whole have their names
    /// already; whoever takes one can tell by its digest that it is right.
    /// - Returns: whether all of the model is there, and the address of its hub.
    private func check(_ file: WeightsFile, of volume: ObjectKey) async throws -> (isReady: Bool, hub: String) {
        let found = try await state.read { [node] view -> (isReady: Bool, hub: String)? in
            let row = try view.weightsVolumes().first { $0.key == volume && $0.node == node }
            guard let row, row.phase == .ready || row.phase == .fetching && file.digest != nil else { return nil }
            let model = try view.weights(volume.sibling(row.weights))
            guard let model, model.files.contains(file) else { return nil }
            return (row.phase == .ready, model.source.endpoint)
        }
        guard let found else { throw Self.absent(file, volume) }
        return found
    }

    private static func absent(_ file: WeightsFile, _ volume: ObjectKey) -> Problem {
        Problem(
            .conflict, "volume `\(volume)` does not have `\(file.path)`",
            hint: "hivemind model ls\(volume.namespaceFlag)")
    }
}

/// One file, from some place to its end.
final class WeightsFileSession: ReadOnlySession {
    let content: WeightsFolder.Open
    private let folder: WeightsFolder
    /// Nil after the end.
    private let next: Mutex<Int64?>

    init(_ content: WeightsFolder.Open, in folder: WeightsFolder, at offset: Int64) {
        self.content = content
        self.folder = folder
        next = Mutex(offset)
    }

    func read() async throws -> SessionOutput? {
        guard let offset = next.withLock({ $0 }) else { return nil }
        let bytes = try await folder.read(content, at: offset)
        next.withLock { $0 = bytes.isEmpty ? nil : offset + Int64(bytes.count) }
        return bytes.isEmpty ? .ended(code: 0) : .output(bytes)
    }

    func close() async {}
}
