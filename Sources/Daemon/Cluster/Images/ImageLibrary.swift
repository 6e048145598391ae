// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import ContainerRuntime
internal import Images
package import Model
internal import Orchestrator
internal import Store

/// The images on this node.
package struct ImageLibrary: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// Of this node.
    package func images() async throws -> ItemList<ImageSummary> {
        ownImages(try await withRuntime { try await $0.images() })
    }

    /// Whether this node has an image of a namespace that no tenant has imported.
    package func holds(_ name: String, of owner: String) async -> Bool {
        let stored = ScopedName(owner: owner, name: name).description
        // The next use of an invalid name reports it.
        guard let held = try? await backend.effects.runtime.held(image: stored) else { return false }
        return held.importedAt == nil || held.isTrusted == true
    }

    package func pullImage(_ reference: String) async throws -> ImageSummary {
        try await withRuntime { runtime in
            let resolved = try await runtime.resolve(image: reference)
            try await runtime.pull(image: reference, digest: resolved.digest)
            let image =
                try await runtime.images().first { $0.name == resolved.reference }
                ?? ImageSummary(name: resolved.reference, digest: resolved.digest, sizeBytes: 0, createdAt: nil)
            return ownImages([image]).items[0]
        }
    }

    /// Images on their way to this node, or to all nodes that answer.
    package func imagePulls(everywhere: Bool) async throws -> ItemList<PullProgress> {
        var pulls = named(await backend.effects.runtime.pulls(), backend.identity.name)
        if everywhere {
            // A node that does not answer is left out.
            for (node, answer) in try await backend.calls.askOthers(ImageCall.pulls, deadline: NodeImages.answerLimit) {
                pulls += named((try? answer.get())?.pulls ?? [], node.name)
            }
        }
        return ItemList(items: pulls, index: backend.appliedIndex)
    }

    /// - Parameter isBuilt: marks the results of a build, which a node may delete once no release needs them.
    package func importImages(
        archive path: String, name: String?, isBuilt: Bool = false, storedAs: @Sendable (String) throws -> String
    ) async throws -> ItemList<ImageSummary> {
        let images = try await withRuntime {
            try await $0.importImages(archive: path, name: name, isBuilt: isBuilt, storedAs: storedAs)
        }
        await backend.images.announce(images.map(\.name))
        return ownImages(images)
    }

    /// Those of the digests whose blobs this node has: an archive may leave out such layers.
    package func blobs(_ digests: [String]) async throws -> ItemList<String> {
        var held: [String] = []
        for digest in digests {
            let start = try await withRuntime { try await $0.read(blob: digest, at: 0, count: 1) }
            if start != nil { held.append(digest) }
        }
        return ItemList(items: held, index: backend.appliedIndex)
    }

    package func tagImage(_ reference: String, as target: String) async throws -> ImageSummary {
        let image = try await withRuntime(absent: .notFound) { try await $0.tagImage(reference, as: target) }
        await backend.images.announce([image.name])
        return ownImages([image]).items[0]
    }

    package func describe(image reference: String) async throws -> ImageDetails {
        try await withRuntime(absent: .notFound) { try await $0.describe(image: reference) }
    }

    /// - Throws: before the first byte, when one of them is not all there.
    package func archive(of references: [String]) async throws -> ImageArchiveStream {
        try await withRuntime(absent: .notFound) { runtime in
            ImageArchiveStream(parts: try await runtime.archive(of: references)) { digest, offset, count in
                try await runtime.read(blob: digest, at: offset, count: count)
            }
        }
    }

    package func push(image reference: String, to target: String?) async throws -> PushedImage {
        try await withRuntime(absent: .notFound) { try await $0.push(image: reference, to: target) }
    }

    /// Images on their way from this node to registries.
    package func imagePushes() async -> ItemList<PullProgress> {
        let pushes = named(await backend.effects.runtime.pushes(), backend.identity.name)
        return ItemList(items: pushes, index: backend.appliedIndex)
    }

    private func named(_ transfers: [PullProgress], _ node: String) -> [PullProgress] {
        transfers.map { transfer in
            var transfer = transfer
            transfer.node = node
            return transfer
        }
    }

    private func ownImages(_ images: [ImageSummary]) -> ItemList<ImageSummary> {
        let items = images.map { image in
            var image = image
            let scoped = ScopedName(image.name)
            (image.name, image.namespace, image.node) = (scoped.name, scoped.owner, backend.identity.name)
            return image
        }
        return ItemList(items: items, index: backend.appliedIndex)
    }

    package func removeImage(_ reference: String) async throws {
        let name = NodeBackend.fullName(reference)
        func needs(_ spec: ServiceSpec) -> Bool {
            spec.containers.contains { NodeBackend.fullName($0.storedImage) == name }
        }
        let (services, jobs) = try await backend.state.read { (try $0.services(), try $0.comingJobs()) }
        let users = services.filter { !$0.removed && needs($0.spec) }
        guard users.isEmpty else {
            throw Problem(
                .imageInUse,
                "image `\(reference)` is used by \(users.map { "app `\($0.app)`" }.joined(separator: ", "))",
                hint: "delete or change \(users.count == 1 ? "that app" : "those apps") first")
        }
        if let job = jobs.first(where: { needs($0.spec) }) {
            throw Problem(.imageInUse, "image `\(reference)` is used by \(job.text)", advice: job.advice)
        }
        try await withRuntime(absent: .notFound) { try await $0.removeImage(reference) }
    }

    /// Throws the errors of the runtime as problems. `absent` is the code for an image that is not there.
    private func withRuntime<Value>(absent: Problem.Code = .imageNotFound, _ body: (any Runtime) async throws -> Value)
        async throws -> Value
    {
        do { return try await body(backend.effects.runtime) } catch {
            throw backend.problem(for: error, absent: absent)
        }
    }
}

/// The parts of an image archive, and a way to read its blobs.
package struct ImageArchiveStream: Sendable {
    package let parts: [ImageArchivePart]
    /// Bytes of a blob from an offset on; nil when it is not there.
    package let read: @Sendable (_ digest: String, _ offset: Int64, _ count: Int) async throws -> [UInt8]?

    package init(
        parts: [ImageArchivePart], read: @escaping @Sendable (String, Int64, Int) async throws -> [UInt8]?
    ) {
        (self.parts, self.read) = (parts, read)
    }
}
