// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model

package enum ImageRoutes {
    package static func routes(_ backend: NodeBackend) -> [Route] {
        [
            Route(ImageAPI.list) { _ in
                let list = try await backend.images()
                return try .json(list, index: list.index)
            },
            Route(ImageAPI.pulls) { request in
                let list = try await backend.imagePulls(everywhere: try request.flag("all"))
                return try .json(list, index: list.index)
            },
            Route(ImageAPI.pull, isImageWork: true) { request in
                let reference = try request.json(for: ImageAPI.pull).image
                try Validation.image(reference)
                return try .json(
                    try await backend.pullImage(reference), index: await backend.appliedIndex())
            },
            Route(ImageAPI.importArchive, isImageWork: true) { request in
                guard let archive = request.archive else { throw Problem(.internal, "the archive was not stored") }
                if let name = request.query["name"] { try Validation.image(name) }
                let list = try await backend.importImages(archive: archive, name: request.query["name"])
                return try .json(list, index: list.index)
            },
            Route(ImageAPI.blobs) { request in
                let list = try await backend.blobs(try digests(request))
                return try .json(list, index: list.index)
            },
            Route(ImageAPI.pushes) { _ in
                let list = await backend.imagePushes()
                return try .json(list, index: list.index)
            },
            Route(ImageAPI.details) { request in
                let reference = try named(request)[0]
                return try .json(
                    try await backend.describe(image: reference), index: await backend.appliedIndex())
            },
            Route(ImageAPI.archive, isImageWork: true) { request in
                var reply = APIReply(.ok, index: await backend.appliedIndex())
                reply.body = .stream(try await backend.archive(of: try named(request)))
                return reply
            },
            Route(ImageAPI.tag) { request in
                let wanted = try request.json(for: ImageAPI.tag)
                for name in [wanted.image, wanted.target] { try Validation.image(name) }
                return try .json(
                    try await backend.tagImage(wanted.image, as: wanted.target),
                    index: await backend.appliedIndex())
            },
            Route(ImageAPI.push, isImageWork: true) { request in
                let wanted = try request.json(for: ImageAPI.push)
                for name in [wanted.image, wanted.target].compactMap({ $0 }) { try Validation.image(name) }
                return try .json(
                    try await backend.push(image: wanted.image, to: wanted.target),
                    index: await backend.appliedIndex())
            },
            Route(ImageAPI.delete) { request in
                guard let reference = request.query["name"] else {
                    throw Problem(.badRequest, "which image is not said", hint: "add ?name=REFERENCE")
                }
                try Validation.image(reference)
                try await backend.removeImage(reference)
                return APIReply(.noContent, index: await backend.appliedIndex())
            },
        ]
    }

    private static let namesMax = 100

    /// Names of images, parted by commas.
    private static func named(_ request: APIRequest) throws -> [String] {
        let names = (request.query["name"] ?? "").split(separator: ",").map(String.init)
        guard !names.isEmpty, names.count <= namesMax else {
            throw Problem(
                .badRequest, names.isEmpty ? "which image is not said" : "\(names.count) images are too many at once",
                hint: "add ?name=REFERENCE, at most \(namesMax) of them parted by commas")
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
                .badRequest, "which blobs is not said, or not by digests",
                hint: "add ?digest=sha256:…, at most \(namesMax) of them parted by commas")
        }
        return digests
    }
}
