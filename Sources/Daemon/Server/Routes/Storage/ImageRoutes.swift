// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import ClusterAdmin
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Programs
internal import Workers

package enum ImageRoutes {
    /// An import keeps the archive's names and manifests in memory, up to 64 MiB. The request's deadline ends the wait.
    static let imports: FairSlots = FairSlots(
        of: "image imports", limits: FairQueue.Limits(slots: 64, slotsPerShare: 1))

    package static func routes(_ backend: NodeBackend) -> [Route] {
        let library = ImageLibrary(backend)
        var pull = Route.perform(ImageAPI.pull, isImageWork: true) { request in
            let scope = try ImageScope(request, backend), image = try request.json(for: ImageAPI.pull).image
            let reference = scope.audited(try await scope.transferred(image))
            try Validation.image(image)
            return try await request.caller.storingImages { try await library.pullImage(reference) }
        }
        pull.waitsForPull = true
        return [
            .list(ImageAPI.list, reads: nil) { request in
                let scope = try ImageScope(request, backend)
                var list = try await library.images()
                if try scope.isExact || !request.flag("all") {
                    list.items.removeAll { $0.namespace != scope.owner && (scope.isExact || $0.namespace != nil) }
                }
                return list
            },
            .list(ImageAPI.pulls, reads: nil) { request in
                let scope = try ImageScope(request, backend)
                var list = try await library.imagePulls(everywhere: try request.flag("all"))
                list.items = scope.visible(list.items)
                return list
            },
            pull,
            .list(ImageAPI.importArchive, isImageWork: true, reads: nil) { request in
                guard let archive = request.archive else { throw Problem(.internal, "the archive was not stored") }
                if let name = request.query["name"] { try Validation.image(name) }
                let slot: FairSlots.Slot = try await imports.take(for: request.caller.share, within: nil)
                defer { slot.release() }
                let scope = try ImageScope(request, backend)
                let check = try await backend.imageNameCheck(for: request.caller)
                let isBuilt = try request.flag("built")
                let owner: String? = scope.isExact || isBuilt ? scope.owner : nil
                let list = try await Worker.$share.withValue(request.caller.shareName) {
                    try await request.caller.storingImages {
                        try await library.importImages(archive: archive, name: request.query["name"], isBuilt: isBuilt)
                        {
                            name in
                            try check(name)
                            return try scope.stored(name, of: owner)
                        }
                    }
                }
                request.audit(name: list.items.map(\.name).joined(separator: ", "), namespace: owner ?? "")
                for image in list.items where image.namespace == nil && !image.name.contains("@") {
                    // An older image of the caller's namespace must not hide the new one.
                    let found = try await scope.found(image.name)
                    guard found != image.name else { continue }
                    _ = try await request.caller.storingImages { try await library.tagImage(image.name, as: found) }
                }
                return list
            },
            .list(ImageAPI.blobs, reads: nil) { request in
                let digests = try digests(request)
                // The answer would tell a tenant which layers the others have, so it sends all of its own.
                return try await library.blobs(request.caller.namespace == nil ? digests : [])
            },
            .list(ImageAPI.pushes, reads: nil) { request in
                let scope = try ImageScope(request, backend)
                var list = await library.imagePushes()
                list.items = scope.visible(list.items)
                return list
            },
            .perform(ImageAPI.details) { request in
                let reference = try await ImageScope(request, backend).found(try named(request)[0])
                var details = try await library.describe(image: reference)
                details.name = ScopedName(details.name).name
                return details
            },
            Route(ImageAPI.archive, isImageWork: true) { request in
                let scope = try ImageScope(request, backend)
                var reply = APIReply(.ok, index: backend.appliedIndex)
                var images: [String] = []
                for name in try named(request) { images.append(try await scope.found(name)) }
                reply.body = .stream(try await library.archive(of: images))
                return reply
            },
            .perform(ImageAPI.tag) { request in
                let wanted = try request.json(for: ImageAPI.tag), scope = try ImageScope(request, backend)
                try Problem.at("image", Validation.image(wanted.image))
                try Problem.at("target", Validation.image(wanted.target))
                let source = try await scope.source(wanted.image, isRenewed: wanted.image == wanted.target)
                var target = try await scope.found(wanted.target)
                // A new name keeps a private image private.
                if !scope.isExact, let owner = ScopedName(source).owner {
                    target = try scope.stored(wanted.target, of: owner)
                }
                try await backend.imageNameCheck(for: request.caller)(scope.audited(target))
                return try await request.caller.storingImages { try await library.tagImage(source, as: target) }
            },
            .perform(ImageAPI.push, isImageWork: true) { request in
                let wanted = try request.json(for: ImageAPI.push), scope = try ImageScope(request, backend)
                try Problem.at("image", Validation.image(wanted.image))
                let name = wanted.target ?? wanted.image
                try Problem.at("target", Validation.image(name))
                let source = try await scope.source(wanted.image)
                let target = scope.audited(try await scope.destination(name))
                try await backend.imageNameCheck(for: request.caller)(target)
                if request.caller.namespace != nil { try await requireOwnLogin(toPush: ScopedName(target), scope) }
                var pushed = try await request.caller.storingImages {
                    try await library.push(image: source, to: target)
                }
                pushed.name = ScopedName(pushed.name).name
                return pushed
            },
            Route(ImageAPI.delete) { request in
                guard let reference = request.query["name"] else {
                    throw Problem(.badRequest, "no image is specified", hint: "add ?name=REFERENCE")
                }
                let scope = try ImageScope(request, backend)
                let stored = scope.audited(try await scope.found(reference))
                try Validation.image(reference)
                try await library.removeImage(stored)
                return APIReply(.noContent, index: backend.appliedIndex)
            },
        ]
    }

    /// A tenant may pull with the cluster's login, but not push with it.
    private static func requireOwnLogin(toPush target: ScopedName, _ scope: ImageScope) async throws {
        guard let owner = target.owner else { return }
        let registry = RegistryName.of(image: target.name)
        if try await scope.hasLogin(for: registry) { return }
        var problem = Problem(
            .registryDenied, "namespace `\(owner)` needs its own login to push to \(registry)",
            hint: "hivemind registry login \(registry) -u USER --namespace \(owner)")
        problem.registry = registry
        throw problem
    }

    private static let namesMax = 100

    /// Names of images, parted by commas.
    private static func named(_ request: APIRequest) throws -> [String] {
        let names = (request.query["name"] ?? "").split(separator: ",").map(String.init)
        guard !names.isEmpty, names.count <= namesMax else {
            throw Problem(
                .badRequest, names.isEmpty ? "no image is specified" : "too many images in one request: \(names.count)",
                hint: "add ?name=REFERENCE, with at most \(namesMax) references separated by commas")
        }
        for name in names { try Validation.image(name) }
        return names
    }

    /// Parted by commas, too.
    private static func digests(_ request: APIRequest) throws(Problem) -> [String] {
        let digests = (request.query["digest"] ?? "").split(separator: ",").map(String.init)
        let areRight = digests.allSatisfy { digest in
            digest.hasPrefix("sha256:") && Hexadecimal.bytes(String(digest.dropFirst(7)))?.count == 32
        }
        guard areRight, !digests.isEmpty, digests.count <= namesMax else {
            throw Problem(
                .badRequest, "parameter `digest` is missing or invalid",
                hint: "add ?digest=sha256:…, with at most \(namesMax) digests separated by commas")
        }
        return digests
    }
}
