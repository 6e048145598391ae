// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import ContainerdAPI
internal import CoreFoundation
internal import GRPCCore
internal import Glibc
internal import Logging
internal import Model
internal import Workers

/// Makes snapshots out of layers, one on top of the other. Layers another image has unpacked already are shared.
struct Unpacker: Sendable {
    let client: ContainerdClient
    let snapshotter: String
    let log: Logger

    /// Stores the blobs of an image, and calls `stored` once for each distinct layer.
    typealias Download = @Sendable (_ stored: @escaping @Sendable (Descriptor) -> Void) async throws -> Void

    /// Unpacking reports no progress, so a large layer gets a second more for each MiB.
    static func limit(for layer: Descriptor) -> Duration { .seconds(900 + (layer.size >> 20)) }

    /// Unpacks layers while `download` stores them. When it returns, the snapshots and all blobs are on the disk.
    /// - Parameter diffIDs: digests of the uncompressed layers, lowest first, as many as `layers`.
    func unpack(_ layers: [Descriptor], diffIDs: [String], of image: String, while download: @escaping Download)
        async throws
    {
        let steps = Self.steps(layers, diffIDs: diffIDs, of: image)
        let extractions = try await extractions(for: steps)
        guard !extractions.isEmpty else { return try await unpack(steps, StagedLayers(), download) }
        try await withEmptySnapshot(for: image) { directory in
            try await unpack(steps, StagedLayers(extractions, in: directory), download)
        }
    }

    /// The creation of one snapshot.
    struct Step: Sendable {
        var layer: Descriptor
        var diffID: String
        var parent: String
        var chain: String
        var image: String
    }

    static func steps(_ layers: [Descriptor], diffIDs: [String], of image: String) -> [Step] {
        let chains = diffIDs.indices.map { Digest.chain(Array(diffIDs[...$0])) }
        return layers.indices.map { index in
            Step(
                layer: layers[index], diffID: diffIDs[index], parent: index == 0 ? "" : chains[index - 1],
                chain: chains[index], image: image)
        }
    }

    /// The layers that are worth staging, by digest.
    private func extractions(for steps: [Step]) async throws -> [String: LayerExtraction] {
        guard snapshotter == "overlayfs" else { return [:] }
        var extractions: [String: LayerExtraction] = [:]
        for step in steps where step.layer.size >= StagedLayers.bytesMin && extractions[step.layer.digest] == nil {
            guard let path = ContentStore(client: client).path(of: step.layer.digest) else { continue }
            if try await exists(step.chain) { continue }
            extractions[step.layer.digest] = LayerExtraction(blobPath: path, isLowest: step.parent.isEmpty)
        }
        return extractions
    }

    private func unpack(_ steps: [Step], _ staged: StagedLayers, _ download: @escaping Download) async throws {
        let (stored, storedNews) = AsyncStream<Descriptor>.makeStream()
        let (ready, readyNews) = AsyncStream<String>.makeStream()
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                defer { storedNews.finish() }
                try await download { storedNews.yield($0) }
            }
            group.addTask { await stage(stored, in: staged, then: readyNews) }
            group.addTask { try await applyAhead(steps, staged, asReady: ready) }
            while try await group.next() != nil {}
        }
        for _ in 0..<3 {
            do { return try await applyMissing(steps, staged) } catch let error as RuntimeError
                where error.status == .notFound
            {
                // An image with one of the lower layers was removed. Its blob is leased, so it is unpacked again.
            }
        }
        try await applyMissing(steps, staged)
    }

    private func stage(
        _ stored: AsyncStream<Descriptor>, in staged: StagedLayers, then ready: AsyncStream<String>.Continuation
    ) async {
        await withDiscardingTaskGroup { group in
            for await layer in stored {
                group.addTask {
                    do { try await staged.extract(layer) } catch {
                        log.debug(
                            "leaving a layer to containerd",
                            metadata: ["layer": "\(layer.digest)", "reason": "\(error)"])
                    }
                    ready.yield(layer.digest)
                }
            }
        }
        ready.finish()
    }

    /// Skips the topmost layer. Its sync must follow the download, because it brings the manifest to the disk.
    /// - Parameter ready: the digests of the layers, in any order.
    func applyAhead(_ steps: [Step], _ staged: StagedLayers, asReady ready: AsyncStream<String>) async throws {
        var news = ready.makeAsyncIterator()
        var present: Set<String> = []
        for step in steps.dropLast() {
            while !present.contains(step.layer.digest) {
                guard let digest = await news.next() else { return }
                present.insert(digest)
            }
            if try await exists(step.chain) { continue }
            do { try await apply(step, staged) } catch let error as RuntimeError where error.status == .notFound {
                // An image with one of the lower layers was removed. `applyMissing` starts again.
                return
            }
        }
    }

    private func applyMissing(_ steps: [Step], _ staged: StagedLayers) async throws {
        var isSynced = false
        for step in steps {
            if try await exists(step.chain) { continue }
            try await apply(step, staged)
            isSynced = true
        }
        // containerd records a blob before its file is on the disk. A manifest without a new layer could be lost for good.
        if !isSynced { try await withEmptySnapshot(for: steps.first?.image ?? "an image") { try await Self.sync($0) } }
    }

    func exists(_ chain: String) async throws -> Bool {
        var request = Containerd_Services_Snapshots_V1_StatSnapshotRequest()
        request.snapshotter = snapshotter
        request.key = chain
        do {
            return try await client.call(SnapshotsRPC.stat, request).info.kind == .committed
        } catch let error as RPCError where error.code == .notFound {
            return false
        } catch { throw RuntimeError.make(error, doing: "look up a snapshot") }
    }

    private func apply(_ step: Step, _ staged: StagedLayers) async throws {
        let key = "extract-\(UInt64.random(in: 0 ... .max)) \(step.chain)"
        let mounts = try await prepare(key, parent: step.parent, for: step.image)
        let directory = Self.directory(of: mounts)
        do {
            if !staged.move(step.layer, diffID: step.diffID, to: directory) { try await extract(step, into: mounts) }
            try await Self.sync(directory)
            var commit = Containerd_Services_Snapshots_V1_CommitSnapshotRequest()
            commit.snapshotter = snapshotter
            commit.name = step.chain
            commit.key = key
            do { _ = try await client.call(SnapshotsRPC.commit, commit) } catch let error as RPCError
                where error.code == .alreadyExists
            {
                // Another image with the same layer was faster.
                await remove(key)
            }
        } catch {
            await remove(key)
            throw explained(error, step.layer, step.image)
        }
    }

    /// Has containerd extract the layer.
    private func extract(_ step: Step, into mounts: [Containerd_Types_Mount]) async throws {
        var request = Containerd_Services_Diff_V1_ApplyRequest()
        request.diff.mediaType = step.layer.mediaType
        request.diff.digest = step.layer.digest
        request.diff.size = step.layer.size
        request.mounts = mounts
        let applied = try await client.call(DiffRPC.apply, request, timeout: Self.limit(for: step.layer)).applied
        guard applied.digest == step.diffID else {
            throw ImageError(
                .digestMismatch,
                "layer \(step.layer.digest) of \(step.image) unpacks to \(applied.digest) instead of \(step.diffID)",
                hint: "the image is corrupt; build and push it again")
        }
    }

    private func prepare(_ key: String, parent: String, for image: String) async throws -> [Containerd_Types_Mount] {
        var request = Containerd_Services_Snapshots_V1_PrepareSnapshotRequest()
        request.snapshotter = snapshotter
        request.key = key
        request.parent = parent
        return try await explaining("prepare a snapshot of \(image)") { [client, request] in
            try await uninterrupted { try await client.call(SnapshotsRPC.prepare, request).mounts }
        }
    }

    /// Provides a directory on the file system of the snapshots. containerd deletes it afterwards, also after a crash.
    private func withEmptySnapshot(for image: String, _ body: (_ directory: String) async throws -> Void) async throws {
        let key = "scratch-\(UInt64.random(in: 0 ... .max))"
        let mounts = try await prepare(key, parent: "", for: image)
        do { try await body(Self.directory(of: mounts)) } catch {
            await remove(key)
            throw error
        }
        await remove(key)
    }

    /// The directory with the snapshot's own files.
    private static func directory(of mounts: [Containerd_Types_Mount]) -> String {
        let upper = mounts.last?.options.first { $0.hasPrefix("upperdir=") }
        return upper.map { String($0.dropFirst("upperdir=".count)) } ?? mounts.last?.source ?? ""
    }

    /// The commit is durable at once, the layer's files are not: after a power cut they would be there and empty, for good.
    private static func sync(_ path: String) async throws(RuntimeError) {
        try await Blocking.runLong { () -> Result<Void, RuntimeError> in
            let file = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            guard file >= 0 else { return .failure(TaskFiles.failure("open", path)) }
            defer { close(file) }
            errno = -hm_sync_filesystem(file)
            return errno == 0 ? .success(()) : .failure(TaskFiles.failure("sync the filesystem of", path))
        }.get()
    }

    private func explained(_ error: any Error, _ layer: Descriptor, _ image: String) -> any Error {
        let doing = "unpack layer \(layer.digest) (\(layer.mediaType)) of \(image)"
        guard let error = error as? RPCError, error.code == .unimplemented || error.code == .unknown else {
            return error is ImageError ? error : RuntimeError.make(error, doing: doing)
        }
        let explained = RuntimeError.make(error, doing: doing)
        guard let reason = (explained as? RuntimeError)?.reason, reason.code == .internal else { return explained }
        let isZstd = layer.mediaType.hasSuffix("zstd")
        return ImageError(
            .imageInvalid, reason.message,
            hint: isZstd
                ? "this version of containerd cannot read zstd layers: build the image with gzip compression"
                : "rebuild the image")
    }

    /// Best effort: the garbage collector takes what stays once the lease ends.
    private func remove(_ key: String) async {
        var request = Containerd_Services_Snapshots_V1_RemoveSnapshotRequest()
        request.snapshotter = snapshotter
        request.key = key
        let call = request
        // In a task of its own, as a cancelled one makes no call.
        await Task { [client] in _ = try? await client.call(SnapshotsRPC.remove, call) }.value
    }
}
