// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Logging
internal import Model
internal import Synchronization

/// Where the blobs of one image come from: sources that have it, one after the other, then its registry.
///
/// A source that lacks a blob, breaks off or gives something else is no error: the next one gives the rest of that blob.
/// Throws `ImageError` when nobody gives one, `RuntimeError` when it cannot be stored, `CancellationError`.
final class ImageOrigin: Sendable {
    private struct State {
        var sources: [ImageSource]
        /// Names of sources that may have the image and do not give it.
        var missed: [String]
        /// Why the last copy from a source failed.
        var fault: String?
    }

    private let reference: ImageReference
    private let registry: RegistryClient
    private let state: Mutex<State>
    private let log: Logger
    /// The image's manifest or index from a node that has resolved the image, but not pulled it.
    private let sharedManifest: [UInt8]?
    private let elsewhere: ImageSearch
    private let earlier: EarlierPull?

    init(
        _ reference: ImageReference, _ survey: ImageSurvey, following earlier: EarlierPull? = nil,
        registry: RegistryClient, elsewhere: @escaping ImageSearch, log: Logger
    ) {
        sharedManifest = survey.manifest
        self.elsewhere = elsewhere
        self.earlier = earlier
        self.reference = reference
        self.registry = registry
        self.log = log
        state = Mutex(State(sources: survey.sources.filter { $0.image.arrival == nil }, missed: survey.silent))
    }

    private var sources: [ImageSource] { state.withLock { $0.sources } }

    /// A manifest or index.
    func manifest(_ digest: String) async throws -> RegistryClient.Fetched {
        if let cached = registry.documents.find(digest, of: reference) { return cached }
        var bytes = try await document(digest, bytesMax: ImageLimits.manifestBytesMax)
        if bytes == nil { bytes = await shared(digest) }
        if let bytes, let type = MediaType.inside(bytes) {
            return RegistryClient.Fetched(
                descriptor: Descriptor(mediaType: type, digest: digest, size: Int64(bytes.count)), bytes: bytes)
        }
        do throws(ImageError) { return try await registry.manifest(of: reference, key: digest) } catch {
            throw unavailable(error)
        }
    }

    func config(_ config: Descriptor) async throws -> [UInt8] {
        if let cached = registry.documents.find(config.digest, of: reference) { return cached.bytes }
        if let bytes = try await document(config.digest, bytesMax: ImageLimits.configBytesMax) { return bytes }
        do throws(ImageError) {
            let bytes = try await registry.blob(config, of: reference, bytesMax: ImageLimits.configBytesMax)
            registry.documents.add(RegistryClient.Fetched(descriptor: config, bytes: bytes), of: reference)
            return bytes
        } catch { throw unavailable(error) }
    }

    /// Stores a layer, unless it is there.
    /// - Parameter received: gets the bytes of it that are here, whenever the download makes progress.
    func store(
        _ layer: Descriptor, in content: ContentStore, received: @escaping @Sendable (_ bytes: Int64) -> Void
    ) async throws {
        for source in sources {
            // No registry has a built or imported image, so its last source is worth waiting for.
            let isLast = source.image.importedAt != nil && source.name == sources.last?.name
            do {
                return try await content.resume(layer, owner: reference.owner) { start, sink in
                    received(start)
                    try await (isLast ? source.retrying() : source).stream(layer, from: start) { bytes, end in
                        try await sink(bytes)
                        received(end)
                    }
                }
            } catch let error as ImageError { leave(source, error) }
        }
        do {
            try await content.resume(layer, owner: reference.owner) { [registry, reference] start, sink in
                var end = start
                received(end)
                try await registry.blob(layer, of: reference, from: start) { bytes throws(ImageError) in
                    do { try await sink(bytes) } catch let error as ImageError { throw error } catch {
                        // containerd's own answer says why; this only ends the download.
                        throw ImageError(.runtimeUnavailable, "cannot store a layer of \(reference): \(error)")
                    }
                    end += Int64(bytes.count)
                    received(end)
                }
            }
        } catch let error as ImageError { throw unavailable(error) }
    }

    // MARK: Sources

    /// Waits for a blob that another node is pulling, and adds that node to the sources.
    func wait(for digest: String) async throws {
        guard let found = try await earlier?.sources(of: digest) else { return }
        state.withLock { state in
            let known = state.sources.map(\.name) + state.missed
            state.sources += found.filter { !known.contains($0.name) }
        }
    }

    /// A document as a whole, checked; nil when no source gives it.
    private func document(_ digest: String, bytesMax: Int) async throws -> [UInt8]? {
        try await wait(for: digest)
        for source in sources {
            do {
                if let bytes = try await source.document(digest, bytesMax: bytesMax) { return bytes }
            } catch let error as ImageError { leave(source, error) }
        }
        return nil
    }

    /// A node that has the index has probably fetched its manifest too.
    private func shared(_ digest: String) async -> [UInt8]? {
        guard let sharedManifest else { return nil }
        if Digest.of(sharedManifest) == digest { return sharedManifest }
        let bytes = await elsewhere(ImageStore.twin(reference, digest)).manifest
        return bytes.map { Digest.of($0) } == digest ? bytes : nil
    }

    /// What lacks one blob may have the others; what failed is not asked again.
    private func leave(_ source: ImageSource, _ error: ImageError) {
        guard error.reason.code != .imageNotFound else { return }
        let isFirst = state.withLock { state in
            guard let index = state.sources.firstIndex(where: { $0.name == source.name }) else { return false }
            state.sources.remove(at: index)
            state.missed.append(source.name)
            state.fault = error.reason.message
            return true
        }
        guard isFirst else { return }
        log.warning(
            "cannot pull image from a node, trying other sources",
            metadata: ["image": "\(reference)", "node": "\(source.name)", "reason": "\(error.reason.message)"])
    }

    /// What no registry has may be on a node that is away for a moment: then it is worth trying again.
    private func unavailable(_ error: ImageError) -> ImageError {
        let (missed, fault): ([String], String?) = state.withLock { ($0.missed, $0.fault) }
        guard error.isWithoutAnswer, !missed.isEmpty else { return error }
        // No registry has the cluster's own images, so its failure would only mislead.
        let isOwn: Bool = reference.registry.hasSuffix(NameTable.zone)
        let fallback: String = isOwn ? "" : "; its registry did not send it either (\(error.reason.message))"
        var error = error.unless(missed)
        if isOwn || fault != nil {
            let nodes: String = "\(missed.count == 1 ? "node" : "nodes") \(missed.sorted().joined(separator: ", "))"
            error.reason.message = "cannot copy image \(reference) from \(nodes): \(fault ?? "no response")\(fallback)"
        }
        if error.reason.code != .registryUnreachable { error.reason.code = .nodeDown }
        error.isTransient = true
        return error
    }
}

extension ImageSource {
    /// At most so many bytes are asked for at once, and so many times before the first have been stored.
    static let pieceBytes = 512 << 10
    static let piecesAtOnce = 3

    /// The same source, which repeats a failed read until `limit` has passed since the read first failed.
    func retrying(for limit: Duration = .seconds(30), every pause: Duration = .milliseconds(500)) -> ImageSource {
        ImageSource(name: name, image: image) { digest, offset, count in
            var deadline: ContinuousClock.Instant?
            while true {
                do { return try await self.read(digest, offset, count) } catch {
                    if let deadline, ContinuousClock.now >= deadline { throw error }
                    deadline = deadline ?? ContinuousClock.now + limit
                }
                try await Task.sleep(for: pause)
            }
        }
    }

    /// Hands over a blob piece by piece, in order. Its digest is checked by whoever stores it.
    /// - Parameter consume: gets the next bytes, and where they end.
    /// - Throws: `imageNotFound` when the source lacks it, another `ImageError` when it fails; what `consume` throws.
    func stream(
        _ blob: Descriptor, from offset: Int64 = 0, to consume: (_ bytes: [UInt8], _ end: Int64) async throws -> Void
    ) async throws {
        try await withThrowingTaskGroup(of: (start: Int64, bytes: [UInt8]).self) { group in
            var asked: Int64 = offset
            var given: Int64 = offset
            var early: [Int64: [UInt8]] = [:]
            func ask() {
                guard asked < blob.size else { return }
                let start = asked
                asked += Int64(Self.pieceBytes)
                group.addTask { (start: start, bytes: try await self.piece(of: blob, at: start)) }
            }
            for _ in 0..<Self.piecesAtOnce { ask() }
            while let piece = try await group.next() {
                early[piece.start] = piece.bytes
                while let bytes = early.removeValue(forKey: given) {
                    given += Int64(bytes.count)
                    try await consume(bytes, given)
                    ask()
                }
            }
        }
    }

    private func piece(of blob: Descriptor, at start: Int64) async throws -> [UInt8] {
        guard let bytes = try await bytes(of: blob.digest, at: start) else {
            throw ImageError(.imageNotFound, "the node does not have blob \(blob.digest)")
        }
        guard Int64(bytes.count) == min(Int64(Self.pieceBytes), blob.size - start) else {
            throw ImageError(
                .digestMismatch,
                "the node sent \(bytes.count) bytes at offset \(start) of blob \(blob.digest), whose size is "
                    + "\(blob.size)")
        }
        return bytes
    }

    /// A small blob as a whole; nil when the source lacks it.
    /// - Throws: `ImageError` when it is another one, or too large.
    func document(_ digest: String, bytesMax: Int) async throws -> [UInt8]? {
        var document: [UInt8] = []
        while true {
            guard let bytes = try await bytes(of: digest, at: Int64(document.count)) else { return nil }
            document += bytes
            guard document.count <= bytesMax else {
                throw ImageError(.imageInvalid, "blob \(digest) on the node is larger than \(bytesMax) bytes")
            }
            if bytes.count < Self.pieceBytes { break }
        }
        let found = Digest.of(document)
        guard found == digest else {
            throw ImageError(.digestMismatch, "the node sent content with digest \(found), expected \(digest)")
        }
        return document
    }

    /// Whatever a source throws is its own matter: to this room it gave nothing.
    private func bytes(of digest: String, at start: Int64) async throws -> [UInt8]? {
        do { return try await read(digest, start, Self.pieceBytes) } catch {
            try Task.checkCancellation()
            throw ImageError(.nodeDown, "the node is unavailable: \(error)", isTransient: true)
        }
    }
}

extension MediaType {
    /// Of a manifest or index, by its own word or, where it says nothing, by what it lists; nil for anything else.
    fileprivate static func inside(_ document: [UInt8]) -> String? {
        struct Kind: Decodable {
            struct Entry: Decodable {}
            var mediaType: String?
            var manifests: [Entry]?
            var layers: [Entry]?
        }
        guard let kind = try? JSON.decode(Kind.self, from: Data(document)) else { return nil }
        if let type = kind.mediaType, manifests.contains(type) { return type }
        if kind.manifests != nil { return ociIndex }
        return kind.layers != nil ? ociManifest : nil
    }
}
