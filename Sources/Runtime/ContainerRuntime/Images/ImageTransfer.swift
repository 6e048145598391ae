// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import CoreFoundation
internal import FoundationEssentials
internal import GRPCCore
internal import Glibc
internal import Model
internal import Workers

/// How an image gets into containerd: blobs with the labels that keep them, snapshots, then the name, all under a
/// lease, so that a garbage collection in between takes nothing.
extension ImageStore {
    private static let layersAtOnce = 3

    struct Parts: Sendable {
        var target: Descriptor
        /// nil when the target is the manifest itself.
        var index: (descriptor: Descriptor, bytes: [UInt8])?
        var manifestDescriptor: Descriptor
        var manifestBytes: [UInt8]
        var manifest: Manifest
        var configBytes: [UInt8]

        /// By digest.
        var documents: [String: [UInt8]] {
            var documents = [manifestDescriptor.digest: manifestBytes]
            documents[manifest.config.digest] = configBytes
            if let index { documents[index.descriptor.digest] = index.bytes }
            return documents
        }
    }

    // MARK: From other nodes and a registry

    /// - Parameter turn: among all nodes that fetch it now.
    func fetch(_ reference: ImageReference, digest: String, turn: Int64) async throws {
        let twin = Self.twin(reference, digest)
        var survey = await elsewhere(twin)
        // Services that share a build have one digest under several names, and no registry has any of them.
        if let other = try await image(digest: digest, ownedLike: reference) {
            // This name may still be a registry's, so it does not count as imported with the other one.
            let held = HeldImage(digest: digest, storedAt: HeldImage(other).storedAt)
            let own = ImageSource(name: "this node", image: held) { [content] digest, offset, count in
                try await content.read(digest, at: offset, count: count)
            }
            survey.sources.insert(own, at: 0)
        }
        let earlier = EarlierPull(
            before: turn, in: survey, search: { [elsewhere] in await elsewhere(twin) },
            advanced: { [arrivals] in arrivals.advanced(turn) })
        let origin = ImageOrigin(
            reference, survey, following: earlier, registry: registry, elsewhere: elsewhere, log: log)
        // Where it comes from a node that imported it, this one remembers that no registry may have it.
        let labels = ImportLabel.copied(from: survey.sources.map(\.image))
        let target = try await origin.manifest(digest)
        let parts: Parts
        if MediaType.isIndex(target.descriptor.mediaType) {
            parts = try await choose(target, of: reference, from: origin)
        } else {
            parts = try await self.parts(target, index: nil, of: reference, from: origin)
        }
        let layers = Self.distinct(parts.manifest.layers)
        arrivals.expect(layers, turn)
        arrivals.offer(parts.documents, turn)
        try await partialPulls.withLease(
            for: twin, sizeBytes: layers.reduce(0) { $0 + $1.size },
            received: { arrivals.receivedBytes(turn) }
        ) {
            try await store(parts, as: reference, labels: labels) { [content, arrivals] layer in
                if earlier != nil, try await content.info(layer.digest) == nil {
                    try await origin.wait(for: layer.digest)
                }
                try await LayerSlots.use(waiting: { arrivals.advanced(turn) }) {
                    try await origin.store(layer, in: content) { arrivals.received($0, of: layer, turn) }
                }
                arrivals.received(layer.size, of: layer, turn)
            }
        }
    }

    /// The image of an index that runs here. Where none names its platform, their configs do.
    private func choose(
        _ target: RegistryClient.Fetched, of reference: ImageReference, from origin: ImageOrigin
    ) async throws -> Parts {
        let index: ManifestIndex
        do { index = try JSON.decode(ManifestIndex.self, from: Data(target.bytes)) } catch {
            throw ImageError(
                .imageInvalid, "cannot parse the image index of \(reference)", hint: "push the image again")
        }
        let names = Platform.names(of: index.manifests)
        var fault = ImageError(
            .platformUnavailable,
            "\(reference) has no image for \(platform); it has "
                + (names.isEmpty ? "no image that specifies a platform" : names.joined(separator: ", ")),
            hint: "push an image for \(platform)")
        for candidate in platform.candidates(from: index.manifests) where Digest.isValid(candidate.digest) {
            do {
                let manifest = try await origin.manifest(candidate.digest)
                return try await parts(manifest, index: target, of: reference, from: origin)
            } catch let error as ImageError
                where error.reason.code == .platformUnavailable || error.reason.code == .imageInvalid
            {
                fault = error
            }
        }
        throw fault
    }

    private func parts(
        _ fetched: RegistryClient.Fetched, index: RegistryClient.Fetched?, of reference: ImageReference,
        from origin: ImageOrigin
    ) async throws -> Parts {
        let name = reference.description
        guard MediaType.isManifest(fetched.descriptor.mediaType) else {
            throw ImageError(
                .imageInvalid, "\(name) has a nested image index, which is not supported",
                hint: "push the image with a single index")
        }
        let manifest = try Documents.manifest(fetched.bytes, of: name)
        let config = try await origin.config(manifest.config)
        _ = try Documents.config(config, layers: manifest.layers.count, platform: platform, of: name)
        return Parts(
            target: index?.descriptor ?? fetched.descriptor, index: index.map { ($0.descriptor, $0.bytes) },
            manifestDescriptor: fetched.descriptor, manifestBytes: fetched.bytes, manifest: manifest,
            configBytes: config)
    }

    // MARK: From an archive

    func store(_ image: ImageArchive.Image, from tar: TarArchive, as reference: ImageReference, isBuilt: Bool)
        async throws
    {
        try await withLease {
            let config = try await Self.bytes(of: image.config, tar, bytesMax: ImageLimits.configBytesMax)
            let manifest = try await Self.bytes(of: image.manifestBlob, tar, bytesMax: ImageLimits.manifestBytesMax)
            var index: (Descriptor, [UInt8])?
            if image.target.descriptor.digest != image.manifestBlob.descriptor.digest {
                let bytes = try await Self.bytes(of: image.target, tar, bytesMax: ImageLimits.manifestBytesMax)
                index = (image.target.descriptor, bytes)
            }
            let parts = Parts(
                target: image.target.descriptor, index: index, manifestDescriptor: image.manifestBlob.descriptor,
                manifestBytes: manifest, manifest: try Documents.manifest(manifest, of: reference.description),
                configBytes: config)
            let labels = ImportLabel.imported(
                at: ContainerdRuntime.now(), isBuilt: isBuilt, isTrusted: ImageCaller.isTrusted)
            try await store(parts, as: reference, labels: labels) { [content] layer in
                guard let blob = image.layers.first(where: { $0.descriptor.digest == layer.digest }),
                    case .entry(let entry) = blob.source
                else { throw ImageError(.imageInvalid, "the archive is missing layer \(layer.digest)") }
                try await content.write(layer, labels: [:]) { sink in
                    var offset: Int64 = 0
                    while offset < entry.size {
                        let bytes = try await Self.read(tar, entry, at: offset, count: 1 << 20)
                        offset += Int64(bytes.count)
                        try await sink(bytes)
                    }
                }
            }
        }
    }

    private static func bytes(
        of blob: ImageArchive.Blob, _ tar: TarArchive, bytesMax: Int
    ) async throws -> [UInt8] {
        switch blob.source {
        case .bytes(let bytes): return bytes
        case .entry(let entry):
            guard entry.size <= bytesMax else {
                throw TarArchive.invalid("contains a metadata file that is too large (\(entry.size) bytes)")
            }
            return try await read(tar, entry, at: 0, count: bytesMax)
        }
    }

    private static func read(
        _ tar: TarArchive, _ entry: TarArchive.Entry, at offset: Int64, count: Int
    ) async throws -> [UInt8] {
        try await Blocking.run { () -> Result<[UInt8], ImageError> in
            do throws(ImageError) { return .success(try tar.read(entry, at: offset, count: count)) } catch {
                return .failure(error)
            }
        }.get()
    }

    // MARK: Both

    /// - Parameter obtain: stores a layer, unless it is there.
    func store(
        _ parts: Parts,
        as reference: ImageReference,
        labels: [String: String],
        layer obtain: @escaping @Sendable (_ layer: Descriptor) async throws -> Void
    ) async throws {
        let name = reference.description
        let manifest = parts.manifest
        let document = try Documents.config(
            parts.configBytes, layers: manifest.layers.count, platform: platform, of: name)
        let topChain = Digest.chain(document.diffIDs)

        try await unpacker.unpack(manifest.layers, diffIDs: document.diffIDs, of: name) { stored in
            try await self.transfer(Self.distinct(manifest.layers)) { layer in
                try await obtain(layer)
                stored(layer)
            }
            // Other nodes count the image as present once its manifest is here, so that does not wait for the unpacking.
            try await self.storeDocuments(parts, topChain: topChain)
        }
        for (layer, diffID) in zip(manifest.layers, document.diffIDs) where layer.digest != diffID {
            try await content.setLabels(["containerd.io/uncompressed": diffID], of: layer.digest)
        }
        try await self.name(reference, parts.target, labels: labels)
        let size =
            manifest.layers.reduce(Int64(parts.configBytes.count + parts.manifestBytes.count)) { $0 + $1.size }
            + Int64(parts.index?.bytes.count ?? 0)
        remember(Details(topChainID: topChain, config: document.config, sizeBytes: size), parts.target.digest)
    }

    /// Each after all it lists, with the labels that keep that.
    private func storeDocuments(_ parts: Parts, topChain: String) async throws {
        let manifest = parts.manifest
        var keepers = ["containerd.io/gc.ref.content.config": manifest.config.digest]
        for (number, layer) in manifest.layers.enumerated() {
            keepers["containerd.io/gc.ref.content.l.\(number)"] = layer.digest
        }
        try await content.write(
            parts.configBytes, as: manifest.config,
            labels: ["containerd.io/gc.ref.snapshot.\(unpacker.snapshotter)": topChain])
        try await content.write(parts.manifestBytes, as: parts.manifestDescriptor, labels: keepers)
        if let index = parts.index {
            try await content.write(
                index.bytes, as: index.descriptor,
                labels: ["containerd.io/gc.ref.content.m.0": parts.manifestDescriptor.digest])
        }
    }

    private func transfer(
        _ layers: [Descriptor], _ obtain: @escaping @Sendable (_ layer: Descriptor) async throws -> Void
    ) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            var waiting = layers[...]
            func next() {
                guard let layer = waiting.popFirst() else { return }
                group.addTask { try await obtain(layer) }
            }
            for _ in 0..<Self.layersAtOnce { next() }
            while try await group.next() != nil { next() }
        }
    }

    /// The same layer may stand in an image several times.
    private static func distinct(_ layers: [Descriptor]) -> [Descriptor] {
        var seen: Set<String> = []
        return layers.filter { seen.insert($0.digest).inserted }
    }

    func withLease<Value: Sendable>(_ body: () async throws -> Value) async throws -> Value {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        // Should we die in between: containerd drops the lease by itself then.
        let expiry = Timestamp(milliseconds: (Int64(time.tv_sec) + 3600) * 1000)
        var request = Containerd_Services_Leases_V1_CreateRequest()
        request.id = "hivemind-\(UInt64.random(in: 0 ... .max))"
        request.labels = ["containerd.io/gc.expire": expiry.description]
        let call = request
        let lease = try await explaining("create a containerd lease for an image") {
            try await uninterrupted { [client] in try await client.call(LeasesRPC.create, call).lease.id }
        }
        var delete = Containerd_Services_Leases_V1_DeleteRequest()
        delete.id = lease
        // In a task of its own, as a cancelled one makes no call. A lease that stays expires.
        let release: @Sendable () async -> Void = { [client, delete] in
            await Task { _ = try? await client.call(LeasesRPC.delete, delete) }.value
        }
        do {
            let value = try await ContainerdClient.$lease.withValue(lease) { try await body() }
            await release()
            return value
        } catch {
            await release()
            throw error
        }
    }
}
