// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import Model

extension ImageStore {
    private static let blobsAtOnce = 3
    private static let chunkBytes = 1 << 20

    /// Sends an image of this node's platform to a registry; what that has already is not sent.
    /// - Parameter target: nil for where its name says.
    func push(_ text: String, to target: String?) async throws -> PushedImage {
        let image = try await stored(text)
        let reference = try target.map { (text) throws(ImageError) in try ImageReference(text) } ?? image.reference
        guard reference.digest == nil else {
            throw ImageError(
                .imageInvalid, "cannot push to `\(reference)`: the target must be a tag, not a digest",
                hint: "specify a tag: hivemind image push \(text) \(reference.name):1")
        }
        let turn = departures.begin(text, digest: image.manifestDescriptor.digest, now: ContainerdRuntime.now())
        defer { departures.end(turn) }
        departures.expect(image.blobs, turn)
        let sentBytes = try await withThrowingTaskGroup(of: Int64.self) { group in
            var waiting = image.blobs[...]
            func next() {
                guard let blob = waiting.popFirst() else { return }
                group.addTask { [self] in
                    let isSent = try await registry.push(blob, of: image.reference, to: reference) { [self] offset in
                        departures.received(offset, of: blob, turn)
                        return try await piece(of: blob, at: offset)
                    }
                    departures.received(blob.size, of: blob, turn)
                    return isSent ? blob.size : 0
                }
            }
            for _ in 0..<Self.blobsAtOnce { next() }
            var sentBytes: Int64 = 0
            while let bytes = try await group.next() {
                sentBytes += bytes
                next()
            }
            return sentBytes
        }
        // Last: a registry takes a manifest only when it has all that is in it.
        try await registry.push(manifest: image.manifestBytes, image.manifestDescriptor, to: reference)
        try await notePush(of: image, to: reference)
        return PushedImage(
            name: reference.description, digest: image.manifestDescriptor.digest, sentBytes: sentBytes,
            sizeBytes: image.blobs.reduce(0) { $0 + $1.size })
    }

    /// From now on the registry's tag counts for the services that run a built or imported image.
    private func notePush(of image: StoredImage, to reference: ImageReference) async throws {
        // The target's owner is that of the login, which may not own the image.
        let repository = ScopedName(owner: image.reference.owner, name: ScopedName(reference.name).name)
        let twin = "\(repository)@\(image.target.digest)"
        guard var labels = try await self.image(named: twin)?.labels, !labels.isEmpty else { return }
        labels[ImportLabel.pushed] = image.manifestDescriptor.digest
        try await name(try ImageReference(twin), image.target, labels: labels)
    }

    private func piece(of blob: Descriptor, at offset: Int64) async throws -> [UInt8] {
        let count = Int(min(Int64(Self.chunkBytes), blob.size - offset))
        guard let bytes = try await content.read(blob.digest, at: offset, count: count), bytes.count == count else {
            throw ImageError(
                .imageNotFound, "blob \(blob.digest) is no longer stored on this node",
                hint: "pull the image again, then push it")
        }
        return bytes
    }
}
