// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import HTTPAPI
package import Logging
internal import Model
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Replication
internal import Store

/// Serves Docker's dialect of HTTP. The socket that a client connects to decides its permissions.
package final class DockerServer: Sendable {
    /// The minor versions of API 1.
    package static let versions: ClosedRange<Int> = 24...44

    let api: LocalAPI
    let node: any APINode
    let dataDirectory: String
    private let routes: [DockerRoute]
    private let log: Logger
    private let connections: CallerPool = CallerPool(of: "Docker API connections", capacity: 4096)

    package init(routes: [DockerRoute], api: LocalAPI, node: any APINode, dataDirectory: String, log: Logger) {
        self.routes = routes
        self.api = api
        self.node = node
        self.dataDirectory = dataDirectory
        self.log = log
    }

    /// Serves a bound socket until the task is cancelled, then closes it and its connections.
    package func serve(socket: Int32, as caller: Caller) async throws {
        let (wires, accepted) = AsyncStream<Wire>.makeStream(bufferingPolicy: .bufferingOldest(1024))
        let listener: any Channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(ChannelOptions.backlog, value: 1024)
            .childChannelOption(ChannelOptions.allowRemoteHalfClosure, value: true)
            .childChannelOption(ChannelOptions.autoRead, value: false)
            .childChannelOption(ChannelOptions.maxMessagesPerRead, value: 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(WireHandler(accepted: accepted))
                }
            }
            .withBoundSocket(socket).get()
        await withDiscardingTaskGroup { group in
            for await wire in wires {
                // A handler gets its caller's authority from `DockerRequest.audited`, and has none without it.
                group.addTask { await Authority.withhold { await self.serve(wire, as: caller) } }
            }
            try? await listener.close().get()
        }
    }

    private func serve(_ wire: Wire, as caller: Caller) async {
        defer { wire.channel.close(promise: nil) }
        var slot: CallerPool.Slot?
        defer { slot?.release() }
        do {
            slot = try connections.take(for: caller)
            while let head = try await wire.readHead() {
                let reply: DockerReply
                var unread: UnreadReply?
                defer { withExtendedLifetime(unread) {} }
                do {
                    let answered: DockerReply = try await caller.serve { try await answer(head, wire, caller) }
                    // A write has already taken effect, so it must get its reply.
                    if head.method == "GET", case .bytes(let bytes) = answered.body {
                        unread = try UnreadReply.counting(size: bytes.count, for: caller)
                    }
                    reply = answered
                } catch {
                    reply = .error(failure(error))
                }
                log.debug(
                    "Docker request handled",
                    metadata: [
                        "method": "\(head.method)", "path": "/\(head.path.joined(separator: "/"))",
                        "status": "\(reply.status)",
                    ])
                guard await send(reply, to: head, wire, caller) else { break }
            }
        } catch {
            _ = await send(.error(failure(error)), to: nil, wire, caller)
        }
        if slot != nil { await wire.linger() }
    }

    private func answer(_ head: RequestHead, _ wire: Wire, _ caller: Caller) async throws -> DockerReply {
        let version: Int = try Self.minorVersion(head.version)
        for route in routes where route.method == head.method {
            guard let name = route.match(head.path) else { continue }
            do { try Authorization.judge(caller, route.verb, route.kind, namespace: caller.namespace) } catch {
                let namespace: String = caller.namespace ?? ""
                record(
                    Act(by: caller, what: route.action, kind: route.kind, namespace: namespace, name: name),
                    denied: error.detail)
                throw caller.role == .viewer ? Self.readOnly : DockerError(403, error.detail)
            }
            let share: BodyShare = api.bodyShare(of: caller)
            defer { share.release() }
            return try await route.handler(
                DockerRequest(
                    caller: caller, name: name, version: version, head: head, wire: wire, server: self,
                    bodyShare: share))
        }
        if let error = UnsupportedEndpoints.error(for: head.path) { throw error }
        throw DockerError(404, "page not found")
    }

    private static let readOnly: DockerError = DockerError(
        403,
        "this Docker socket is read-only; to allow changes, add `x-hivemind: {docker_socket: write}` to the service, "
            + "or with `docker compose` the label `hivemind.docker-socket: write` and a mount without `:ro`")

    /// A client that is pinned to a later version gets the newest one.
    private static func minorVersion(_ text: String?) throws -> Int {
        guard let text else { return versions.upperBound }
        guard text.hasPrefix("1."), let minor = Int(text.dropFirst(2)) else {
            throw DockerError(400, "unsupported API version \(Validation.shown(text)): use 1.\(versions.upperBound)")
        }
        guard minor >= versions.lowerBound else {
            throw DockerError(
                400, "client version \(text) is too old. Minimum supported API version is 1.\(versions.lowerBound)")
        }
        return min(minor, versions.upperBound)
    }

    func failure(_ error: any Error) -> DockerError {
        if error is Wire.Closed { return DockerError(400, "the client disconnected") }
        return error as? DockerError ?? DockerError(Problem.from(error, logger: log))
    }

    func record(_ act: Act, denied reason: String) {
        var denied: Act = act
        denied.refusal = Act.capped(reason)
        node.record(denied)
    }

    /// - Returns: whether another request can follow.
    private func send(_ given: DockerReply, to head: RequestHead?, _ wire: Wire, _ caller: Caller) async -> Bool {
        var reply: DockerReply = given
        let keepsAlive: Bool = head?.keepsAlive == true && wire.isBodyRead
        if !keepsAlive { reply.headers["Connection"] = "close" }
        switch reply.body {
        case .bytes(let bytes):
            if reply.status != 204, reply.status != 304 { reply.headers["Content-Length"] = String(bytes.count) }
            var buffer: ByteBuffer = Self.head(of: reply)
            var rest: ArraySlice<UInt8> = head?.method == "HEAD" ? [] : bytes[...]
            let timer: Scheduled<Void> = wire.close(in: Wire.stall)
            defer { timer.cancel() }
            // In pieces, so that an unread reply is in memory only once.
            repeat {
                buffer.writeBytes(rest.prefix(64 << 10))
                rest = rest.dropFirst(64 << 10)
                do { try await wire.write(buffer) } catch { return false }
                buffer.clear()
            } while !rest.isEmpty
            return keepsAlive
        case .stream(let produce):
            let isChunked: Bool = head?.isHTTP10 == false
            if isChunked { reply.headers["Transfer-Encoding"] = "chunked" }
            // The producer runs even if the client is gone, so that it releases its resources.
            try? await wire.write(Self.head(of: reply))
            guard await run(produce, DockerStream(wire: wire, isChunked: isChunked), caller), isChunked else {
                return false
            }
            return (try? await wire.write(ByteBuffer(string: "0\r\n\r\n"))) != nil && keepsAlive
        case .hijack(let converse):
            // Some clients send options in a body, which must not become the container's input.
            if head?.bodyBytes != nil { while (try? await wire.readBody()) != nil {} }
            if head?.headers["upgrade"] != nil {
                reply.status = 101
                reply.headers["Connection"] = "Upgrade"
                reply.headers["Upgrade"] = reply.headers["Upgrade"] ?? "tcp"
            }
            try? await wire.write(Self.head(of: reply))
            try? await wire.waitUntilRead()
            _ = await run(converse, DockerStream(wire: wire, isChunked: false), caller)
            return false
        }
    }

    /// - Returns: whether the producer ended normally.
    private func run(_ produce: @escaping DockerReply.Producer, _ stream: DockerStream, _ caller: Caller) async -> Bool
    {
        let work: Task<Void, any Error> = Task { try await caller.stream { try await produce(stream) } }
        stream.wire.cancelOnClose(work)
        let result: Result<Void, any Error> = await withTaskCancellationHandler {
            await work.result
        } onCancel: {
            work.cancel()
        }
        guard case .failure(let error) = result else { return true }
        log.debug("Docker stream ended early", metadata: ["error": "\(error)"])
        return false
    }

    private static func head(of reply: DockerReply) -> ByteBuffer {
        let phrase: String =
            reply.status == 101 ? "UPGRADED" : HTTPResponseStatus(statusCode: reply.status).reasonPhrase
        var text: String = "HTTP/1.1 \(reply.status) \(phrase)\r\nApi-Version: 1.\(versions.upperBound)\r\n"
        text += "Docker-Experimental: false\r\nOstype: linux\r\nServer: Hivemind/\(BuildInfo.version) (linux)\r\n"
        for (name, value) in reply.headers { text += "\(name): \(value)\r\n" }
        return ByteBuffer(string: text + "\r\n")
    }
}
