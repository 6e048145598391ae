// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Archive
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
package import HTTPAPI
package import Model
internal import NIOCore
internal import Replication

package enum BuildRoutes {
    private static let descriptionBytesMax: Int = 8 << 20

    /// - Parameters:
    ///   - builder: nil on a node that cannot build.
    ///   - keep: takes over a session, and returns its ID.
    package static func routes(
        _ builder: Builder?, keep: @escaping @Sendable (any ContainerSession, APIRequest) async throws -> String
    ) -> [Route] {
        [
            Route(BuildAPI.builder) { _ in try .json(builder?.view ?? BuilderView(available: false)) },
            Route(BuildAPI.build, isImageWork: true) { request in
                guard let builder, builder.runsContainers else { throw Builder.simulated }
                var reply: APIReply = APIReply(.ok)
                reply.body = .stream(try await accept(request, builder))
                return reply
            },
            Route(BuildAPI.connect, isImageWork: true) { request in
                guard let builder, builder.runsContainers else { throw Builder.simulated }
                let id: String = try await keep(try await openSession(request, builder), request)
                return try .json(SessionView(id: id, task: nil, node: builder.backend.identity.name), .created)
            },
        ]
    }

    private static func openSession(_ request: APIRequest, _ builder: Builder) async throws -> BuildSession {
        let names: [String] = try request.json(for: BuildAPI.connect).names
        guard !names.isEmpty else { throw Problem(.badRequest, "`names` must name the image") }
        let caller: Caller = request.caller
        let (owner, namespace) = try await place(of: request, builder)
        var draft: BuildTerms = BuildTerms(names: names, caller: caller, namespace: namespace)
        draft.owner = owner
        let terms: BuildTerms = draft
        try await terms.checkNames(names, builder.backend)
        request.audit(name: names.joined(separator: ", "), namespace: owner ?? "")
        let accepted: CallerPool.Slot = try await builder.accept(caller)
        return BuildSession { client in
            defer { accepted.release() }
            let slot: CallerPool.Slot = try await builder.slots.take(for: caller, within: .seconds(1800))
            defer { slot.release() }
            do { try await Builder.limited { try await builder.connect(terms, to: client) } } catch let problem
                as Problem
            {
                throw caller.namespace.map { problem.hidingNames(outside: $0) } ?? problem
            }
        }
    }

    /// The namespace that owns the image, and the one in which the builder runs.
    private static func place(of request: APIRequest, _ builder: Builder) async throws -> (
        owner: String?, namespace: String
    ) {
        let caller: Caller = request.caller
        let owner: String? = try request.imageOwner()
        let namespace: String = try owner ?? request.namespace()
        if let owner {
            try Authorization.judge(caller, .write, .image, namespace: owner)
        }
        // A Dockerfile runs any program, as a job does.
        try Authorization.judge(caller, .write, .job, namespace: namespace)
        return (owner, namespace)
    }

    private static func accept(_ request: APIRequest, _ builder: Builder) async throws -> BuildStream {
        guard let upload = request.archive else { throw Problem(.internal, "the archive was not stored") }
        let caller: Caller = request.caller
        let (owner, namespace) = try await place(of: request, builder)
        let slot: CallerPool.Slot = try await builder.accept(caller)
        let directory: BuildDirectory = try BuildDirectory(builder.configuration)
        let archive: String = "\(directory.path)/upload.tar"
        try FileManager.default.moveItem(atPath: upload, toPath: archive)
        let described: ImageBuild = try await Thread.value { Result { try description(in: archive) } }.get()
        var build: BuildRequest = try BuildRequest(
            described, from: .archive(archive), caller: caller, namespace: namespace,
            cacheKey: Builder.cacheKey(for: caller),
            deadline: Clock.monotonic() + Builder.timeLimitMilliseconds)
        build.owner = owner
        request.audit(name: described.names.joined(separator: ", "), namespace: owner ?? "")
        try await build.terms.checkNames(described.names, builder.backend)
        return BuildStream(builder: builder, request: build, directory: directory, slot: slot)
    }

    /// Blocks.
    static func description(in archive: String) throws -> ImageBuild {
        let file: Int32 = open(archive, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw APIServerError.system("read", archive, errno) }
        defer { close(file) }
        let name: String = BuildAPI.descriptionFile
        guard let first = try? TarPlace.all(in: file, stoppingAfter: 1).first, first.isFile,
            [name, "./\(name)"].contains(first.path), first.content.count <= descriptionBytesMax
        else {
            throw Problem(
                .badRequest, "the body must be an uncompressed tar archive that starts with `\(name)` (at most 8 MiB)",
                hint: "use `hivemind build`, or: tar -cf build.tar \(name) .")
        }
        var bytes: [UInt8] = [UInt8](repeating: 0, count: first.content.count)
        guard pread(file, &bytes, first.content.count, off_t(first.content.lowerBound)) == first.content.count,
            let build = try? JSON.decodeForeign(ImageBuild.self, from: bytes)
        else {
            throw Problem(
                .badRequest, "`\(name)` does not describe a build", hint: #"for example: {"image": "shop:1"}"#)
        }
        return build
    }
}

/// Runs a build while it sends the log. The build ends when the client disconnects.
private struct BuildStream: BodySource {
    let builder: Builder
    let request: BuildRequest
    /// Holds the upload.
    let directory: BuildDirectory
    let slot: CallerPool.Slot
    var contentType: String { "application/x-ndjson" }
    var isEndless: Bool { false }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        defer { slot.release() }
        let send: @Sendable (BuildEvent) async throws -> Void = {
            try await writer.write(ByteBuffer(bytes: try JSON.encode($0) + [10]))
        }
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask {
                // A write is the only way to notice that the client is gone.
                while true {
                    try await Task.sleep(for: .seconds(2))
                    try await send(BuildEvent())
                }
            }
            group.addTask {
                var last: BuildEvent = BuildEvent()
                do {
                    let images: [ImageSummary] = try await builder.queue(request) {
                        try await send(BuildEvent(log: $0))
                    }
                    last.images = ItemList(items: images, index: builder.backend.appliedIndex)
                } catch {
                    try Task.checkCancellation()
                    let problem: Problem = error as? Problem ?? Problem(.internal, failureText(error))
                    last.error = request.caller.namespace.map { problem.hidingNames(outside: $0) } ?? problem
                }
                try await send(last)
            }
            try await group.next()
        }
    }
}
