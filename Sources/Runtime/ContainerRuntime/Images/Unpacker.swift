// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import ContainerdAPI
internal import CoreFoundation  // Either this or Glibc owns C structs, by the order files are compiled in.
internal import GRPCCore
internal import Glibc
internal import Model
internal import Workers

/// Makes snapshots out of layers, one on top of the other. Layers another image has unpacked already are shared.
struct Unpacker: Sendable {
    let client: ContainerdClient
    let snapshotter: String

    /// - Parameter diffIDs: digests of the uncompressed layers, lowest first, as many as `layers`.
    /// - Returns: the name of the topmost snapshot. It is on the disk then, and so is all that was stored before the call.
    func unpack(_ layers: [Descriptor], diffIDs: [String], of image: String) async throws -> String {
        for _ in 0..<3 {
            do { return try await unpackOnce(layers, diffIDs, image) } catch let error as RuntimeError
                where error.status == .notFound
            {
                // The image went that had a layer below: its blob is held, so it is unpacked anew.
            }
        }
        return try await unpackOnce(layers, diffIDs, image)
    }

    /// Unpacks what lies below while the layers above it are on their way. The topmost is left to `unpack`, which has to follow:
    /// its sync is the one that brings the manifest to the disk.
    /// - Parameter stored: digests of layers, in the order in which they have come; its end ends this.
    func unpackAhead(
        _ layers: [Descriptor], diffIDs: [String], of image: String, asStored stored: AsyncStream<String>
    ) async throws {
        var news = stored.makeAsyncIterator()
        var there: Set<String> = []
        var below: [String] = []
        for (layer, diffID) in zip(layers, diffIDs).dropLast() {
            while !there.contains(layer.digest) {
                guard let digest = await news.next() else { return }
                there.insert(digest)
            }
            let parent = Digest.chain(below)
            below.append(diffID)
            let chain = Digest.chain(below)
            if try await exists(chain) { continue }
            do {
                try await apply(layer, diffID: diffID, parent: parent, chain: chain, image: image)
            } catch let error as RuntimeError where error.status == .notFound {
                // The image went that had a layer below: `unpack` begins anew.
                return
            }
        }
    }

    private func unpackOnce(_ layers: [Descriptor], _ diffIDs: [String], _ image: String) async throws -> String {
        var below: [String] = []
        var isSynced = false
        for (layer, diffID) in zip(layers, diffIDs) {
            let parent = Digest.chain(below)
            below.append(diffID)
            let chain = Digest.chain(below)
            if try await exists(chain) { continue }
            try await apply(layer, diffID: diffID, parent: parent, chain: chain, image: image)
            isSynced = true
        }
        if !isSynced { try await syncStore(image) }
        return Digest.chain(below)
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

    private func apply(
        _ layer: Descriptor, diffID: String, parent: String, chain: String, image: String
    ) async throws {
        let key = "extract-\(UInt64.random(in: 0 ... .max)) \(chain)"
        var prepare = Containerd_Services_Snapshots_V1_PrepareSnapshotRequest()
        prepare.snapshotter = snapshotter
        prepare.key = key
        prepare.parent = parent
        let call = prepare
        let mounts = try await explaining("prepare a snapshot of \(image)") {
            try await uninterrupted { [client] in try await client.call(SnapshotsRPC.prepare, call).mounts }
        }
        do {
            var request = Containerd_Services_Diff_V1_ApplyRequest()
            request.diff.mediaType = layer.mediaType
            request.diff.digest = layer.digest
            request.diff.size = layer.size
            request.mounts = mounts
            // containerd reports no progress, so a large layer gets a second more for each MiB.
            let limit = Duration.seconds(900 + (layer.size >> 20))
            let applied = try await client.call(DiffRPC.apply, request, timeout: limit).applied
            guard applied.digest == diffID else {
                throw ImageError(
                    .digestMismatch,
                    "layer \(layer.digest) of \(image) unpacks to \(applied.digest) instead of \(diffID)",
                    hint: "the image is corrupt; build and push it again")
            }
            try await Self.sync(mounts)
            var commit = Containerd_Services_Snapshots_V1_CommitSnapshotRequest()
            commit.snapshotter = snapshotter
            commit.name = chain
            commit.key = key
            do { _ = try await client.call(SnapshotsRPC.commit, commit) } catch let error as RPCError
                where error.code == .alreadyExists
            {
                // Another image with the same layer was faster.
                await remove(key)
            }
        } catch {
            await remove(key)
            throw explained(error, layer, image)
        }
    }

    /// containerd notes at once that it has a blob, but its file may still get lost: then a manifest that brought no new layer
    /// would be missing for good. An empty snapshot tells where its files are.
    private func syncStore(_ image: String) async throws {
        var prepare = Containerd_Services_Snapshots_V1_PrepareSnapshotRequest()
        prepare.snapshotter = snapshotter
        prepare.key = "sync-\(UInt64.random(in: 0 ... .max))"
        let call = prepare
        let mounts = try await explaining("prepare a snapshot for \(image)") {
            try await uninterrupted { [client] in try await client.call(SnapshotsRPC.prepare, call).mounts }
        }
        do { try await Self.sync(mounts) } catch {
            await remove(prepare.key)
            throw error
        }
        await remove(prepare.key)
    }

    /// The commit is durable at once, the layer's files are not: after a power cut they would be there and empty, for good.
    private static func sync(_ mounts: [Containerd_Types_Mount]) async throws(RuntimeError) {
        guard let mount = mounts.last else { return }
        let upper = mount.options.first { $0.hasPrefix("upperdir=") }
        let path = upper.map { String($0.dropFirst("upperdir=".count)) } ?? mount.source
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
