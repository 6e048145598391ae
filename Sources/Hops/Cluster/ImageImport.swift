// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Archive
internal import Crypto
internal import HopsFiles
internal import HopsModel
internal import Model

extension Cluster {
    /// Imports an image unless the node has it. Other nodes fetch it from there when they need it.
    /// - Parameter willSend: receives the number of bytes before an upload.
    /// - Returns: the image's reference. Its tag is a digest of the content.
    public func ensure(_ image: Image, willSend: (Int64) throws -> Void = { _ in }) throws -> String {
        let archive = try ImageArchive(image)
        // The image has the user's files, and an import without an owner would serve every namespace.
        let namespace: String = try client.namespace ?? call(TokenAPI.whoAmI).namespace ?? ObjectKey.defaultNamespace
        let owner: Client.Query = [("owner", namespace)]
        if try find(ImageAPI.details, query: owner + [("name", archive.reference)]) != nil { return archive.reference }
        let digests = archive.layers.prefix(100).map(\.digest).joined(separator: ",")
        let known = Set(try call(ImageAPI.blobs, query: [("digest", digests)]).items)
        do {
            try upload(archive, without: known, owner, willSend)
        } catch let error as HopsError where error.code == .notFound && !known.isEmpty {
            // The node has removed a layer since it listed them.
            try upload(archive, without: [], owner, willSend)
        }
        return archive.reference
    }

    private func upload(
        _ archive: ImageArchive, without known: Set<String>, _ owner: Client.Query, _ willSend: (Int64) throws -> Void
    ) throws {
        try willSend(archive.layers.filter { !known.contains($0.digest) }.map(\.size).reduce(0, +))
        let file = try NamelessFile()
        defer { withExtendedLifetime(file) {} }
        try archive.write(to: file.writer, without: known)
        try file.writer.flush()
        try send(ImageAPI.importArchive, query: owner, body: .file(file.path), timeout: .seconds(1800))
    }
}

/// An image in the format of `docker save`.
private struct ImageArchive {
    let reference: String
    let layers: [(layer: Layer, digest: String, size: Int64)]
    private let config: [UInt8]

    init(_ image: Image) throws {
        layers = try image.layers.map { layer in
            var (hash, size) = (SHA256(), Int64(0))
            try layer.write { bytes in
                hash.update(bufferPointer: bytes)
                size += Int64(bytes.count)
            }
            return (layer, "sha256:" + Hexadecimal.text(hash.finalize()), size)
        }
        #if arch(arm64)
            let architecture = "arm64"
        #else
            let architecture = "amd64"
        #endif
        func texts(_ items: [String]) -> Value { .list(items.map(Value.text)) }
        let process: Value = [
            "Entrypoint": .list([]), "Cmd": texts(image.command),
            "Env": texts(image.environment.map { "\($0)=\($1)" }.sorted()),
        ]
        let document: Value = [
            "architecture": .text(architecture), "os": .text("linux"), "config": process,
            "rootfs": ["type": .text("layers"), "diff_ids": texts(layers.map(\.digest))],
        ]
        config = document.jsonBytes
        var hash = SHA256()
        config.withUnsafeBytes { hash.update(bufferPointer: $0) }
        reference = "\(Image.registry)/\(image.name):\(Hexadecimal.text(hash.finalize()).prefix(16))"
    }

    func write(to writer: FileWriter, without known: Set<String>) throws {
        func member(_ name: String, _ bytes: [UInt8]) throws {
            let size = Int64(bytes.count)
            try writer.write(TarMember.head(name, sizeBytes: size) + bytes + TarMember.padding(size))
        }
        var (paths, omitted) = ([Value](), [Value]())
        for (index, (layer, digest, size)) in layers.enumerated() {
            let path = "layer-\(index).tar"
            paths.append(.text(path))
            if known.contains(digest) {
                omitted.append([
                    "path": .text(path), "digest": .text(digest), "size": Value(size),
                    "mediaType": .text("application/vnd.oci.image.layer.v1.tar"),
                ])
            } else {
                try writer.write(TarMember.head(path, sizeBytes: size))
                try layer.write { try writer.write(Array($0)) }
            }
        }
        if !omitted.isEmpty { try member("hivemind-left-out.json", Value.list(omitted).jsonBytes) }
        try member("config.json", config)
        let manifest: Value = [
            "Config": .text("config.json"), "RepoTags": .list([.text(reference)]),
            "Layers": .list(paths),
        ]
        try member("manifest.json", Value.list([manifest]).jsonBytes)
        try writer.write(TarMember.end)
    }
}
