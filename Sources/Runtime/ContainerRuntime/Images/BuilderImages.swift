// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
internal import Model
internal import Workers

/// A manifest, an index, a config or a layer.
public struct ImageBlob: Hashable, Sendable {
    public var digest: String
    public var mediaType: String
    public var sizeBytes: Int64
}

/// Passes base images to a builder on this node, and takes its results.
extension ContainerdRuntime {
    /// The blobs of a stored image for this platform. The first is the one that `digest` names.
    public func blobs(of image: String, digest: String) async throws -> [ImageBlob] {
        let stored = try await images.stored(ImageStore.twin(try ImageReference(image), digest))
        return ([stored.target, stored.manifestDescriptor] + stored.blobs).map {
            ImageBlob(digest: $0.digest, mediaType: $0.mediaType, sizeBytes: $0.size)
        }
    }

    /// Stores an image from the content store in a build cache. It copies only the layers that this node lacks.
    /// - Parameters:
    ///   - folder: of the blobs, below the cache.
    ///   - admit: gets the size of those layers, and can reject them.
    /// - Returns: the image's size.
    public func importBuiltImage(
        _ digest: String, from folder: String, in cache: String, as name: String, admit: (Int64) throws -> Void
    ) async throws -> Int64 {
        let manifestBytes = try await BuiltBlob(digest, folder, cache).document(bytesMax: ImageLimits.manifestBytesMax)
        let manifest = try Documents.manifest(manifestBytes, of: name)
        let config = try BuiltBlob(manifest.config.digest, folder, cache)
        // An open file survives the builder's garbage collection. It also proves that the builder has the layer.
        var layers: [String: BuiltBlob] = [:]
        var missingBytes: Int64 = 0
        for layer in manifest.layers where layers[layer.digest] == nil {
            let blob = try BuiltBlob(layer.digest, folder, cache)
            guard blob.sizeBytes == layer.size else { throw blob.fault }
            layers[layer.digest] = blob
            if try await images.content.info(layer.digest) == nil { missingBytes += layer.size }
        }
        try admit(missingBytes)
        let target = Descriptor(
            mediaType: manifest.mediaType ?? MediaType.ociManifest, digest: digest, size: Int64(manifestBytes.count))
        let parts = ImageStore.Parts(
            target: target, index: nil, manifestDescriptor: target, manifestBytes: manifestBytes, manifest: manifest,
            configBytes: try await config.document(bytesMax: ImageLimits.configBytesMax))
        let labels = ImportLabel.imported(at: Self.now(), isBuilt: true, isTrusted: ImageCaller.isTrusted)
        try await images.withLease { [images, layers] in
            try await images.store(parts, as: try ImageReference(name), labels: labels) { layer in
                try await images.content.write(layer, labels: [:]) { sink in
                    for offset in stride(from: 0, to: layer.size, by: 1 << 20) {
                        try await sink(await layers[layer.digest]?.read(at: offset, count: 1 << 20) ?? [])
                    }
                }
            }
        }
        return manifest.layers.reduce(target.size + config.sizeBytes) { $0 + $1.size }
    }

    /// Listens on a free TCP port of the loopback interface in a container's network.
    public func listen(inNetworkOf pid: Int32) async throws -> (socket: Int32, port: UInt16) {
        try await NetworkThread.run(inNetworkOf: pid) { () throws(RuntimeError) in
            let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
            var length = socklen_t(MemoryLayout<sockaddr_in>.size)
            let isOpen = withUnsafeMutablePointer(to: &address) { pointer in
                pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    bind(listener, $0, length) == 0 && Glibc.listen(listener, 64) == 0
                        && getsockname(listener, $0, &length) == 0
                }
            }
            guard isOpen else {
                defer { close(listener) }
                throw TaskFiles.failure("listen in the network of process", "\(pid)")
            }
            return (listener, UInt16(bigEndian: address.sin_port))
        }
    }
}

/// A file of a builder's content store. The builder is not trusted, so its links cannot leave the cache.
private final class BuiltBlob: Sendable {
    let sizeBytes: Int64
    private let digest: String
    private let file: Int32

    var fault: ImageError { Self.fault(digest) }

    init(_ digest: String, _ folder: String, _ cache: String) throws(ImageError) {
        guard Digest.isValid(digest) else { throw Self.fault(Validation.shown(digest)) }
        let root = open(cache, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { close(root) }
        let file = hm_open_beneath(root, "\(folder)/\(digest.dropFirst(7))", O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        var info = stat()
        guard fstat(file, &info) == 0, info.st_mode & S_IFMT == S_IFREG else {
            close(file)
            throw Self.fault(digest)
        }
        (self.digest, self.file, sizeBytes) = (digest, file, Int64(info.st_size))
    }

    deinit { close(file) }

    func read(at offset: Int64, count: Int) async -> [UInt8] {
        await Blocking.run { [self] in
            [UInt8](unsafeUninitializedCapacity: count) { buffer, size in
                size = max(0, pread(file, buffer.baseAddress, count, off_t(offset)))
            }
        }
    }

    func document(bytesMax: Int) async throws -> [UInt8] {
        let bytes = await read(at: 0, count: Int(min(sizeBytes + 1, Int64(bytesMax))))
        guard Digest.of(bytes) == digest else { throw fault }
        return bytes
    }

    private static func fault(_ digest: String) -> ImageError {
        var error = ImageError(.imageInvalid, "blob \(digest) of the built image is missing or damaged")
        error.reason.advice = "free the build cache with `\(FixAction(.systemPrune))`, and build again"
        return error
    }
}
