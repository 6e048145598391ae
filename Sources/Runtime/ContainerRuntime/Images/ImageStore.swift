// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import FoundationEssentials
internal import GRPCCore
public import HTTPClient
public import Logging
public import Model
internal import Programs
internal import SwiftProtobuf
internal import Synchronization
internal import Workers

/// The images of a node: found in registries and elsewhere, fetched, imported, unpacked, listed, removed.
///
/// An image is stored under its full reference and, for as long as that name stands, also under `name@digest`: a tag
/// that moves on must not take away the image from the services pinned to what it meant before. Errors are
/// `ImageError` (names, registries, content) or `RuntimeError` (containerd).
public final class ImageStore: Sendable {
    private static let cacheMax = 1000
    /// Where another node has imported the tag, its registry is not waited for any longer.
    private static let patienceWithImport = Duration.seconds(3)

    let client: ContainerdClient
    let content: ContentStore
    let unpacker: Unpacker
    let registry: RegistryClient
    let elsewhere: ImageSearch
    let arrivals = Arrivals()
    let partialPulls: PartialPulls
    /// Images on their way to registries.
    let departures = Arrivals()
    let log: Logger
    let platform = Platform.current
    private let resolveDeadline: Duration
    private let stallLimit: Duration
    private let flights = SingleFlight()
    private let pulled = Mutex(WorkTotals())
    /// By target digest; content never changes under a digest, only whether it is there.
    private let details = Mutex<[String: Details]>([:])
    /// Of images that are not here, by the digest they were asked for.
    let declared = Mutex<[String: ImageDeclarations]>([:])

    /// - Parameters:
    ///   - registries: how they are reached.
    ///   - snapshotter: of containerd, `overlayfs` or `native`.
    ///   - stallLimit: a pull fails when it has made no progress for this long.
    ///   - elsewhere: finds other sources that have an image.
    public init(
        client: ContainerdClient,
        http: HTTPClient = HTTPClient(proxies: .environment()),
        registries: RegistrySettings = RegistrySettings(),
        snapshotter: String = "overlayfs",
        resolveDeadline: Duration = .seconds(40),
        stallLimit: Duration = .seconds(300),
        elsewhere: @escaping ImageSearch = { _ in ImageSurvey() },
        log: Logger = Logger(label: "hivemind.images")
    ) {
        self.client = client
        content = ContentStore(client: client)
        unpacker = Unpacker(client: client, snapshotter: snapshotter, log: log)
        registry = RegistryClient(http: http, settings: registries)
        partialPulls = PartialPulls(client: client)
        self.resolveDeadline = resolveDeadline
        self.stallLimit = stallLimit
        self.elsewhere = elsewhere
        self.log = log
    }

    /// A tag whose meaning cannot be found out counts as a failure, too.
    var pullTotals: WorkTotals { pulled.withLock { $0 } }

    /// What a reference means now: `ImageMeaning` decides. The registry has `resolveDeadline` to say it.
    public func resolve(image text: String) async throws -> ResolvedImage {
        let reference = try ImageReference(text)
        let name = reference.description
        let stored = try await image(named: name)
        if let digest = reference.digest {
            return ResolvedImage(reference: name, digest: digest, isLocal: stored?.target.digest == digest)
        }
        let meaning = ImageMeaning(
            name: name, own: stored.map { HeldImage($0) }, isImportedHere: stored?.labels[ImportLabel.here] != nil,
            survey: await elsewhere(name))
        if let known = meaning.known { return known }
        let registry = registry
        // With one at hand there is less to wait for.
        let patience = meaning.imported == nil ? Duration.seconds(10) : Self.patienceWithImport
        let isAtHand = stored != nil || !meaning.survey.sources.isEmpty
        let limit = isAtHand ? min(resolveDeadline, patience) : resolveDeadline
        do {
            return meaning.resolved(
                try await withDeadline(
                    limit,
                    ImageError(
                        .registryUnreachable,
                        "cannot resolve image \(name): registry \(reference.registry) did not respond within \(limit)",
                        hint: "check the network, or import the image from an archive", isTransient: true)
                ) { try await registry.digest(of: reference) })
        } catch let error as ImageError {
            do { return try meaning.resolved(without: error) } catch {
                pulled.withLock { $0.failed += 1 }
                throw await naming(otherTagsOf: reference, in: error)
            }
        }
    }

    /// Without a word to the registry; nil when no node has it.
    public func resolve(stored text: String) async throws -> ResolvedImage? {
        let name = try ImageReference(text).description
        let own = try await held(image: text)
        return ImageMeaning(name: name, own: own, survey: await elsewhere(name)).stored
    }

    /// What others may take of an image; nil when nothing of it is here.
    public func held(image text: String) async throws -> HeldImage? {
        let reference = try ImageReference(text)
        if let stored = try await image(named: reference.description) { return HeldImage(stored) }
        guard let digest = reference.digest else { return nil }
        // It may have another name, but only those of its owner count: a digest must not give access to another's image.
        if let other = try await image(digest: digest, ownedLike: reference) {
            return HeldImage(digest: digest, storedAt: Timestamp(protobuf: other.updatedAt))
        }
        return arrivals.arrival(of: digest, for: reference.owner).map {
            HeldImage(digest: digest, storedAt: ContainerdRuntime.now(), arrival: $0)
        }
    }

    /// See `Runtime.read(blob:at:count:)`. It includes the documents of running pulls.
    func read(blob digest: String, at offset: Int64, count: Int) async throws -> [UInt8]? {
        if let document = arrivals.document(digest) { return Array(document.dropFirst(Int(offset)).prefix(count)) }
        return try await content.read(digest, at: offset, count: count)
    }

    /// Fetches and unpacks unless all of it is here: then three calls to containerd. Calls for the same image share one
    /// transfer. It lasts as long as it makes progress, and continues where an interrupted one has stopped.
    public func pull(image text: String, digest: String) async throws {
        let reference = try ImageReference(text)
        guard Digest.isValid(digest) else {
            throw ImageError(
                .imageInvalid, "`\(digest)` is not a digest", hint: "use the digest that the image was resolved to")
        }
        if try await isComplete(reference, digest) { return }
        try await flights.run("\(reference) \(digest)") { [self] in
            let turn = arrivals.begin(text, digest: digest, now: ContainerdRuntime.now())
            defer { arrivals.end(turn) }
            let start = ContinuousClock.now
            do {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    defer { group.cancelAll() }
                    group.addTask { try await self.fetch(reference, digest: digest, turn: turn) }
                    group.addTask { try await self.failWhenStalled(reference, turn) }
                    try await group.next()
                }
            } catch {
                if !Task.isCancelled { pulled.withLock { $0.failed += 1 } }
                throw error
            }
            pulled.withLock { $0.add(ContinuousClock.now - start) }
        }
    }

    private func failWhenStalled(_ reference: ImageReference, _ turn: Int64) async throws {
        while arrivals.idleTime(turn) < stallLimit { try await Timeout.sleep(for: stallLimit / 10) }
        throw ImageError(
            .deadlineExceeded, "the pull of \(reference) made no progress for \(stallLimit.components.seconds) s",
            hint: "check the network and the disk; the next pull continues with what has arrived", isTransient: true)
    }

    /// See `Runtime.cachedManifest`.
    func cachedManifest(_ text: String) -> [UInt8]? {
        guard let reference = try? ImageReference(text), let digest = reference.digest else { return nil }
        return registry.documents.find(digest, of: reference)?.bytes
    }

    /// Imports every image of an OCI-layout or docker-archive tar, sorted by name.
    /// - Parameter name: for an image the archive does not name.
    public func importImages(
        archive path: String, name: String?, isBuilt: Bool = false,
        storedAs: @Sendable (String) throws -> String = { $0 }
    ) async throws -> [ImageSummary] {
        let platform = platform
        let archive = try await Blocking.runLong { () -> Result<ImageArchive, ImageError> in
            do throws(ImageError) { return .success(try ImageArchive(path: path, platform: platform)) } catch {
                return .failure(error)
            }
        }.get()
        let names = try Self.names(of: archive, given: name).map { try ImageReference(try storedAs($0.description)) }
        for (image, name) in zip(archive.images, names) {
            try await store(image, from: archive.tar, as: name, isBuilt: isBuilt)
        }
        let wanted = Set(names.map(\.description))
        return try await images().filter { wanted.contains($0.name) }
    }

    /// What a container needs of a pulled image; read once, then from memory. Throws `imageNotFound` when it is not here.
    public func unpacked(image text: String, digest: String) async throws -> UnpackedImage {
        let details = try await details(of: digest, image: text)
        return UnpackedImage(topChainID: details.topChainID, config: details.config)
    }

    /// Sorted by name; the `name@digest` twins only where no tag of the same image stands.
    public func images() async throws -> [ImageSummary] {
        let stored = try await explaining("list images") {
            try await client.call(ImagesRPC.list, Containerd_Services_Images_V1_ListImagesRequest()).images
        }
        let tagged = Set(stored.filter { !$0.name.contains("@") }.map { Self.repository($0.name) + $0.target.digest })
        var summaries: [ImageSummary] = []
        for image in stored {
            if image.name.contains("@"), tagged.contains(Self.repository(image.name) + image.target.digest) { continue }
            // Half removed content must not hide the other images.
            let size = (try? await details(of: image.target.digest, image: image.name))?.sizeBytes
            let seconds = image.hasCreatedAt ? image.createdAt.seconds : nil
            var summary = ImageSummary(
                name: image.name, digest: image.target.digest, sizeBytes: size ?? image.target.size,
                createdAt: seconds.map { Timestamp(milliseconds: $0 * 1000) })
            summary.isBuilt = HeldImage(image).isBuilt
            summaries.append(summary)
        }
        return summaries.sorted { $0.name < $1.name }
    }

    /// Removes the name, and its content unless another name or a container uses it.
    public func removeImage(_ text: String) async throws {
        let reference = try ImageReference(text)
        guard let stored = try await image(named: reference.description) else {
            throw ImageError(
                .imageNotFound, "image \(reference) is not stored on this node",
                hint: "run `hivemind image ls` to list the images")
        }
        var names = [reference.description]
        let twin = Self.twin(reference, stored.target.digest)
        let others = try await images().filter {
            $0.name != reference.description && $0.digest == stored.target.digest
                && Self.repository($0.name) == reference.name
        }
        if others.isEmpty, twin != reference.description, try await image(named: twin) != nil {
            names.insert(twin, at: 0)
        }
        for (index, name) in names.enumerated() {
            var request = Containerd_Services_Images_V1_DeleteImageRequest()
            request.name = name
            request.sync = index == names.count - 1
            do { _ = try await client.call(ImagesRPC.delete, request) } catch let error as RPCError
                where error.code == .notFound
            {
                continue
            } catch { throw RuntimeError.make(error, doing: "remove image \(name)") }
        }
        _ = details.withLock { $0.removeValue(forKey: stored.target.digest) }
    }

    // MARK: Names

    static func twin(_ reference: ImageReference, _ digest: String) -> String { "\(reference.name)@\(digest)" }

    private static func repository(_ name: String) -> String { (try? ImageReference(name))?.name ?? name }

    private static func names(
        of archive: ImageArchive, given: String?
    ) throws(ImageError) -> [ImageReference] {
        var names: [ImageReference] = []
        let nameless = archive.images.count { $0.name == nil }
        guard nameless < 2 else {
            throw TarArchive.invalid(
                "contains \(nameless) images without a name",
                hint: "save each image to its own archive, or save them with names")
        }
        for image in archive.images {
            guard let name = image.name ?? given else {
                throw TarArchive.invalid(
                    "does not include a name for its image",
                    hint: "specify a name with --name, for example --name web:1")
            }
            names.append(try ImageReference(name))
        }
        return names
    }

    func image(named name: String) async throws -> Containerd_Services_Images_V1_Image? {
        var request = Containerd_Services_Images_V1_GetImageRequest()
        request.name = name
        do { return try await client.call(ImagesRPC.get, request).image } catch let error as RPCError
            where error.code == .notFound
        {
            return nil
        } catch { throw RuntimeError.make(error, doing: "look up image \(name)") }
    }

    /// The image with this digest under any name of the same owner.
    func image(digest: String, ownedLike reference: ImageReference) async throws -> Containerd_Services_Images_V1_Image?
    {
        var request = Containerd_Services_Images_V1_ListImagesRequest()
        request.filters = ["target.digest==\"\(digest)\""]
        let stored = try await explaining("list images") { [request] in
            try await client.call(ImagesRPC.list, request).images
        }
        return stored.first { $0.target.digest == digest && ScopedName($0.name).owner == reference.owner }
    }

    /// Makes both names stand for the target, the tag unless `ImportLabel` has it stay.
    func name(_ reference: ImageReference, _ target: Descriptor, labels: [String: String]) async throws {
        let twin = Self.twin(reference, target.digest)
        for name in Set([reference.description, twin]).sorted() {
            var image = Containerd_Services_Images_V1_Image()
            image.name = name
            image.labels = labels
            if name != twin, let stored = try await self.image(named: name) {
                let storedAt = Timestamp(protobuf: stored.updatedAt)
                guard let left = ImportLabel.labels(labels, insteadOf: stored.labels, storedAt: storedAt) else {
                    continue
                }
                image.labels = left
            }
            image.target.mediaType = target.mediaType
            image.target.digest = target.digest
            image.target.size = target.size
            var request = Containerd_Services_Images_V1_CreateImageRequest()
            request.image = image
            do { _ = try await client.call(ImagesRPC.create, request) } catch let error as RPCError
                where error.code == .alreadyExists
            {
                var update = Containerd_Services_Images_V1_UpdateImageRequest()
                update.image = image
                let call = update
                _ = try await explaining("tag image \(name)") { try await client.call(ImagesRPC.update, call) }
            } catch { throw RuntimeError.make(error, doing: "tag image \(name)") }
        }
    }

    // MARK: Content

    /// What is known of an image whose manifest and config are stored.
    struct Details: Sendable {
        var topChainID: String
        var config: ImageConfig
        /// Manifest, config and compressed layers of this platform.
        var sizeBytes: Int64
    }

    /// Whether the image of this digest can be run as it is. What a tag means by now does not matter: the digest was
    /// pinned, and an image imported here has no registry to ask again after a restart of the daemon.
    private func isComplete(_ reference: ImageReference, _ digest: String) async throws -> Bool {
        guard try await image(named: Self.twin(reference, digest)) != nil else { return false }
        let known: Details
        do { known = try await details(of: digest, image: reference.description) } catch is ImageError { return false }
        return try await unpacker.exists(known.topChainID)
    }

    private func details(of digest: String, image: String) async throws -> Details {
        if let known = details.withLock({ $0[digest] }) { return known }
        func missing() -> ImageError {
            ImageError(
                .imageNotFound, "image \(image) (\(digest)) is not stored on this node", hint: "pull the image first")
        }
        guard var bytes = try await content.read(digest, bytesMax: ImageLimits.manifestBytesMax) else {
            throw missing()
        }
        var size = Int64(bytes.count)
        for _ in 0..<3 {
            guard let index = try? JSON.decode(ManifestIndex.self, from: Data(bytes)) else { break }
            var next: [UInt8]?
            // Of several that name no platform, only the one that was chosen is here.
            for candidate in platform.candidates(from: index.manifests) where next == nil {
                next = try await content.read(candidate.digest, bytesMax: ImageLimits.manifestBytesMax)
            }
            guard let next else { throw missing() }
            bytes = next
            size += Int64(bytes.count)
        }
        let manifest = try Documents.manifest(bytes, of: image)
        guard let config = try await content.read(manifest.config.digest, bytesMax: ImageLimits.configBytesMax) else {
            throw missing()
        }
        let document = try Documents.config(config, layers: manifest.layers.count, platform: platform, of: image)
        size += Int64(config.count) + manifest.layers.reduce(0) { $0 + $1.size }
        let found = Details(
            topChainID: Digest.chain(document.diffIDs), config: document.config, sizeBytes: size)
        remember(found, digest)
        return found
    }

    func remember(_ found: Details, _ digest: String) {
        details.withLock { details in
            if details.count >= Self.cacheMax { details = [:] }
            details[digest] = found
        }
    }
}
