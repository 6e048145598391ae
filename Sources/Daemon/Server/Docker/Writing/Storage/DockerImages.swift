// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import BaseText
internal import ClusterAdmin
internal import ContainerRuntime
internal import DaemonSupport
package import DockerReading
internal import Glibc
internal import HTTPAPI
internal import Model
internal import Store

/// The images that a caller sees: its own on this node, and those of its containers on all nodes.
package struct DockerImages: Sendable {
    let catalog: ContainerCatalog

    package init(_ catalog: ContainerCatalog) { self.catalog = catalog }

    /// Finds an image by name, id or id prefix.
    package func find(_ text: String, _ request: DockerRequest) async throws -> DockerImage {
        let held: [ImageSummary] = try await ImageLibrary(catalog.backend).images().items
        let all: [DockerImage] = try await visible(among: held, request)
        var found: DockerImage?
        if let name = try? Self.reference(text) {
            found = all.first { image in
                image.names.contains { $0 == name || $0.name == name.name && name.digest == image.id }
            }
            // A namespace cannot list the cluster's images, but it can run them by name.
            if found == nil, request.caller.role > .viewer,
                let shared = held.first(where: { $0.namespace == nil && $0.name == name.description })
            {
                found = DockerImage(id: shared.digest, reference: shared.name, names: [name])
            }
            if let stored = found?.names.first(where: { $0 == name })
                ?? found?.names.first(where: { $0.name == name.name })
            {
                let owner: String? = found?.owners[stored.description]
                found?.owners[name.description] = owner
            }
            found?.reference = name.description
        }
        let byID: [DockerImage] = all.filter { DockerID.isPrefix(text, ofDigest: $0.id) }
        guard let image = found ?? (byID.count == 1 ? byID.first : nil) else {
            // A malformed name is a bad request. An id need not be a valid name.
            if !text.trimmingPrefix("sha256:").allSatisfy({ "0123456789abcdef".contains($0) }) {
                _ = try Self.reference(text)
            }
            throw DockerError.noSuch(
                "image", (try? Self.reference(text)).map { DockerImage.familiar($0.description) } ?? text)
        }
        return await described(image)
    }

    static func reference(_ text: String) throws -> ImageReference {
        let reference: ImageReference
        do { reference = try ImageReference(text) } catch {
            throw DockerError(400, "invalid reference format: \(error.reason.message)")
        }
        guard reference.owner == nil else { throw DockerError(400, "invalid reference format: it contains `//`") }
        return reference
    }

    /// Newest first.
    func all(_ request: DockerRequest) async throws -> [DockerImage] {
        var images: [DockerImage] = []
        for image in try await visible(among: try await ImageLibrary(catalog.backend).images().items, request) {
            images.append(await described(image))
        }
        return images.sorted { ($0.createdAt, $0.id) > ($1.createdAt, $1.id) }
    }

    func matching(_ filters: DockerFilters, _ request: DockerRequest) async throws -> [DockerImage] {
        var ends: [Timestamp] = try filters.time("until", now: Clock.now()).map { [$0] } ?? []
        var starts: [Timestamp] = []
        for name in filters["before"] { ends.append(try await find(name, request).createdAt) }
        for name in filters["since"] { starts.append(try await find(name, request).createdAt) }
        let patterns: [String] = filters["reference"] + request.queries("filter")
        return try await all(request).compactMap { (image: DockerImage) -> DockerImage? in
            guard filters.allows(labels: image.labels), ends.allSatisfy({ image.createdAt < $0 }),
                starts.allSatisfy({ image.createdAt > $0 })
            else { return nil }
            guard !patterns.isEmpty else { return image }
            var narrowed: DockerImage = image
            narrowed.names = image.names.filter { name in
                let forms: [String] = [name.description, name.name].flatMap { [$0, DockerImage.familiar($0)] }
                return patterns.contains { pattern in forms.contains { fnmatch(pattern, $0, FNM_PATHNAME) == 0 } }
            }
            return narrowed.names.isEmpty ? nil : narrowed
        }
    }

    /// - Returns: Docker's list of `Untagged` and `Deleted` entries.
    func remove(_ names: [ImageReference], of image: DockerImage, _ request: DockerRequest) async throws -> [JSONValue]
    {
        var removed: [JSONValue] = []
        for name in names {
            try await request.call(ImageAPI.delete, query: ["name": name.description])
            guard name.name != DockerImage.untagged else { continue }
            removed.append(["Untagged": .text(DockerImage.familiar(name.description))])
            publish("untag", image.id, name: name.description, request)
        }
        guard names.count == image.stored.count else { return removed }
        publish("delete", image.id, name: image.id, request)
        return removed + [["Deleted": .text(image.id)]]
    }

    func prune(_ request: DockerRequest) async throws -> JSONValue {
        let filters: DockerFilters = try request.filters(["dangling", "label", "label!", "until"])
        let keepsTagged: Bool = try filters.flag("dangling") ?? true
        // A rollback needs the images of earlier releases.
        let needed: Set<String> = try await catalog.backend.state.read { view in
            var digests: [String] = []
            for app in try view.apps() {
                try view.forEachRelease(of: app.key) {
                    digests += $0.services.flatMap(\.containers).compactMap(\.imageDigest)
                }
            }
            return Set(digests)
        }
        var removed: [JSONValue] = []
        var bytes: Int64 = 0
        for image in try await matching(filters, request) where image.containers == 0 && !needed.contains(image.id) {
            if keepsTagged, !image.tags.isEmpty { continue }
            do { removed += try await remove(image.stored, of: image, request) } catch
                where error.hasCode(.imageInUse, .notFound)
            { continue }
            bytes &+= image.sizeBytes
        }
        return ["ImagesDeleted": .array(removed), "SpaceReclaimed": .integer(bytes)]
    }

    func publish(_ action: String, _ id: String, name: String, _ request: DockerRequest) {
        catalog.events.publish(
            DockerEvent(
                type: "image", action: action, id: id, namespace: request.caller.namespace,
                attributes: ["name": DockerImage.familiar(name)]))
    }

    private func described(_ image: DockerImage) async -> DockerImage {
        var full: DockerImage = image
        full.document = await catalog.images.document(image.id, on: image.node) ?? [:]
        return full
    }

    private func visible(among held: [ImageSummary], _ request: DockerRequest) async throws -> [DockerImage] {
        var images: [String: DockerImage] = [:]
        var taken: Set<ImageReference> = []
        var items: [ImageSummary] = held.filter { $0.namespace == request.namespace }
        if request.caller.namespace == nil {
            // A tenant chooses the content of its imports, so they must not count for another caller.
            for item in items where await !ImageLibrary(catalog.backend).holds(item.name, of: request.namespace) {
                items.removeAll { $0 == item }
            }
            items += held.filter { $0.namespace == nil }
        }
        for item in items {
            guard let name = try? ImageReference(item.name), taken.insert(name).inserted else { continue }
            var image: DockerImage = images[item.digest] ?? DockerImage(id: item.digest, reference: item.name)
            image.stored.append(name)
            (image.names, image.storedAt) = (image.stored, item.createdAt)
            image.owners[name.description] = item.namespace
            images[item.digest] = image
        }
        for container in try await catalog.snapshot().containers(for: request) {
            guard let digest = container.spec.imageDigest else { continue }
            if images[digest] == nil, let name = try? ImageReference(container.spec.image) {
                let isTrusted: Bool = request.caller.namespace != nil || container.spec.imageOwner == nil
                images[digest] = DockerImage(
                    id: digest, reference: "\(name.name)@\(digest)",
                    names: isTrusted && taken.insert(name).inserted ? [name] : [], node: container.node)
                images[digest]?.owners["\(name.name)@\(digest)"] = container.spec.imageOwner
            }
            if container.isUp { images[digest]?.node = container.node }
            images[digest]?.containers += 1
        }
        return Array(images.values)
    }
}
