// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import ContainerRuntime
internal import DockerReading
internal import HTTPAPI
internal import Model
internal import NIOCore

struct ImageRoutes: Sendable {
    let images: DockerImages

    var routes: [DockerRoute] {
        [
            DockerRoute("GET", "/images/json", .read, .image, handler: list),
            DockerRoute("GET", "/images/{name}/json", .read, .image) { request in
                try request.requireOwnPlatform()
                return .json(
                    try await images.find(request.name, request).details(
                        hidesEnvironment: request.isRedacted))
            },
            DockerRoute("GET", "/images/{name}/history", .read, .image, handler: history),
            DockerRoute("GET", "/images/get", .write, .image) { try await save($0.queries("names"), $0) },
            DockerRoute("GET", "/images/{name}/get", .write, .image) { try await save([$0.name], $0) },
            DockerRoute("POST", "/images/load", .write, .image, handler: load),
            DockerRoute("POST", "/images/prune", .write, .image) { .json(try await images.prune($0)) },
            DockerRoute("POST", "/images/{name}/tag", .write, .image, handler: tag),
            DockerRoute("DELETE", "/images/{name}", .write, .image, handler: remove),
        ]
    }

    private func list(_ request: DockerRequest) async throws -> DockerReply {
        let filters: DockerFilters = try request.filters(["before", "dangling", "label", "reference", "since", "until"])
        let isDangling: Bool? = try filters.flag("dangling")
        let found: [DockerImage] = try await images.matching(filters, request)
        return .json(.array(found.filter { isDangling == nil || isDangling == $0.tags.isEmpty }.map(\.summary)))
    }

    private func history(_ request: DockerRequest) async throws -> DockerReply {
        try request.requireOwnPlatform()
        let image: DockerImage = try await images.find(request.name, request)
        var sizes: [Int64] = []
        if let name = image.stored.first {
            sizes = try await request.call(ImageAPI.details, query: ["name": name.description]).history.map(\.sizeBytes)
        }
        let steps: [JSONValue] = image.document["history"]?.array ?? [[:]]
        let entries: [JSONValue] = steps.enumerated().map { (index: Int, step: JSONValue) -> JSONValue in
            let isLast: Bool = index == steps.count - 1
            let time: Timestamp = step["created"]?.text.flatMap { Timestamp($0) } ?? image.createdAt
            var entry: [String: JSONValue] = ["Comment": step["comment"] ?? ""]
            entry["Id"] = .text(isLast ? image.id : "<missing>")
            entry["Tags"] = isLast ? .texts(image.tags) : .null
            entry["Created"] = .integer(time.milliseconds / 1000)
            // Steps record build arguments and environment variables.
            entry["CreatedBy"] = request.isRedacted ? "<redacted>" : step["created_by"] ?? ""
            entry["Size"] = .integer(sizes.dropFirst(index).first ?? 0)
            return .object(entry)
        }
        return .json(.array(entries.reversed()))
    }

    private func save(_ names: [String], _ request: DockerRequest) async throws -> DockerReply {
        try request.requireOwnPlatform()
        var references: [String] = []
        for name in names {
            // A repository without a tag means all of its tags.
            let tags: [ImageReference] = try await images.all(request).flatMap(\.stored).filter {
                $0.digest == nil && [$0.name, DockerImage.familiar($0.name)].contains(name)
            }
            references += tags.isEmpty ? [try await images.find(name, request).reference] : tags.map(\.description)
        }
        let source: any BodySource = try await request.open(
            ImageAPI.archive, query: ["name": references.joined(separator: ",")])
        return .stream(type: "application/x-tar") { output in
            try await request.api.read(source, as: request.caller) { try await output.write(Array(buffer: $0)) }
        }
    }

    private func load(_ request: DockerRequest) async throws -> DockerReply {
        try request.requireOwnPlatform()
        let loaded: [ImageSummary] = try await request.withUpload { path in
            try await request.call(
                ImageAPI.importArchive, query: ["name": DockerImage.newUntaggedName(), "owner": request.namespace],
                archive: path
            ).items
        }
        for image in loaded { images.publish("load", image.digest, name: image.name, request) }
        return .stream { output in
            for image in loaded {
                let isUntagged: Bool = image.name.hasPrefix("\(DockerImage.untagged):")
                let text: String = isUntagged ? " ID: \(image.digest)" : ": \(DockerImage.familiar(image.name))"
                try await output.write(json: ["stream": .text("Loaded image\(text)\n")])
            }
        }
    }

    private func tag(_ request: DockerRequest) async throws -> DockerReply {
        let target: String = try request.imageName(request.query("repo") ?? "").description
        let image: DockerImage = try await images.find(request.name, request)
        try await request.call(ImageAPI.tag, body: TagImageRequest(image: image.reference, target: target))
        images.publish("tag", image.id, name: target, request)
        return DockerReply(201)
    }

    private func remove(_ request: DockerRequest) async throws -> DockerReply {
        try request.requireOwnPlatform()
        let image: DockerImage = try await images.find(request.name, request)
        func conflict(_ reason: String) -> DockerError {
            DockerError(409, "conflict: unable to delete \(request.name): \(reason)")
        }
        let asked: ImageReference? = try? ImageReference(request.name)
        let isOneOfMany: Bool = asked.map(image.stored.contains) == true && image.tags.count > 1
        let names: [ImageReference] = isOneOfMany ? image.stored.filter { $0 == asked } : image.stored
        guard isOneOfMany || image.containers == 0 else {
            throw conflict("a container uses the image; remove it first")
        }
        guard !names.isEmpty else { throw conflict("the image belongs to the cluster, not to this namespace") }
        guard isOneOfMany || image.tags.count <= 1 || request.flag("force") else {
            throw conflict("the image has several tags (must be forced)")
        }
        return .json(.array(try await images.remove(names, of: image, request)))
    }
}

extension DockerRequest {
    /// Combines a name with the parameter `tag`, which may also be a digest.
    func imageName(_ name: String) throws -> ImageReference {
        let given: ImageReference = try DockerImages.reference(name)
        guard let tag = query("tag") else { return given }
        return try DockerImages.reference(given.name + (tag.contains(":") ? "@" : ":") + tag)
    }

    func requireOwnPlatform(_ others: [String] = []) throws {
        for text in queries("platform") + queries("platforms") + others {
            // The endpoints that got this parameter after API 1.44 take JSON.
            let parts: [String: String]? = JSONValue(parsing: text)?.textMap
            let platform: String = parts.map { "\($0["os"] ?? "")/\($0["architecture"] ?? "")" } ?? text
            if "\(NodePlatform.own)/".hasPrefix("\(platform)/") || platform.hasPrefix("\(NodePlatform.own)/") {
                continue
            }
            throw DockerError(400, "invalid platform \(Validation.shown(platform)): this node runs \(NodePlatform.own)")
        }
    }

    /// The last line of a progress stream that failed after its headers were sent.
    func errorLine(_ error: any Error) -> JSONValue {
        let message: JSONValue = .text(failure(error).message)
        return ["error": message, "errorDetail": ["message": message]]
    }
}
