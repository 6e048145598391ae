// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import FeatureAPI
internal import Glibc
internal import HTTPAPI
internal import HTTPTypes
internal import Model
internal import NIOCore
internal import Programs

/// Serves the API to a CLI in the runner, with the permissions of one caller. Each connection carries one request.
struct APIRelay: Sendable {
    static let socketName: String = "api.sock"
    private static let bodyBytesMax: Int = 32 << 20

    let api: LocalAPI
    let caller: Caller
    let dataDirectory: String

    /// Listens in `directory` while `body` runs.
    func serve(in directory: String, _ body: @Sendable () async throws -> RunOutcome) async throws -> RunOutcome {
        // The directory's own path may be too long for a socket.
        let folder = Glibc.open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { close(folder) }
        let listener = try ConnectedSocket.listen(at: "/proc/self/fd/\(folder)/\(Self.socketName)")
        return try await withThrowingDiscardingTaskGroup { group in
            defer { group.cancelAll() }
            group.addTask {
                await withDiscardingTaskGroup { connections in
                    while let socket = await listener.accept() {
                        // After an error the connection closes, which the CLI reports.
                        connections.addTask { try? await answer(socket) }
                    }
                }
            }
            return try await body()
        }
    }

    private func answer(_ socket: ConnectedSocket) async throws {
        guard let call = await Self.read(socket) else { return }
        let limits = HTTPField.Name(CallerLimits.header).flatMap { call.headers[$0] }
        let sender = try caller.narrowed(to: try limits.map { try CallerLimits(parsing: $0) })
        let reply = try await open(call, as: sender)
        var head = "HTTP/1.1 \(reply.status.code) \(reply.status.reasonPhrase)\r\n"
        for field in reply.headers where field.name != .contentLength { head += "\(field.name): \(field.value)\r\n" }
        try await socket.write(Array("\(head)Connection: close\r\n\r\n".utf8))
        switch reply.body {
        case .empty: break
        case .bytes(let bytes): try await socket.write(Array(bytes.readableBytesView))
        case .stream(let source): try await send(source, to: socket, as: sender)
        }
    }

    private func open(_ call: LocalCall, as sender: Caller) async throws -> APIReply {
        guard call.target.prefix(while: { $0 != "?" }) == ManifestAPI.apply.description.path else {
            return await api.open(call, as: sender)
        }
        var rest: ByteBuffer? = ByteBuffer(bytes: call.body)
        return try await api.withUpload(of: sender, in: dataDirectory, declaredBytes: nil, next: { rest.take() }) {
            var upload = LocalCall(call.method, call.target)
            upload.archive = $0
            return await api.open(upload, as: sender)
        }
    }

    /// The CLI gives up on a silent stream, so it also gets the heartbeats.
    private func send(_ source: any BodySource, to socket: ConnectedSocket, as sender: Caller) async throws {
        let (pieces, sink) = AsyncStream<ByteBuffer>.makeStream(bufferingPolicy: .bufferingNewest(4096))
        try await withThrowingDiscardingTaskGroup { group in
            defer { group.cancelAll() }
            group.addTask {
                defer { sink.finish() }
                try await api.read(source, as: sender) { sink.yield($0) }
            }
            group.addTask {
                while let beat = source.heartbeat, (try? await Task.sleep(for: .seconds(30))) != nil {
                    sink.yield(beat)
                }
            }
            for await piece in pieces { try await socket.write(Array(piece.readableBytesView)) }
        }
    }

    private static func read(_ socket: ConnectedSocket) async -> LocalCall? {
        guard let lines = await socket.readHead()?.split(separator: "\r\n"),
            let start = lines.first?.split(separator: " "), start.count == 3
        else { return nil }
        var call = LocalCall(String(start[0]), String(start[1]))
        for line in lines.dropFirst() {
            guard let colon = line.firstIndex(of: ":"), let name = HTTPField.Name(String(line[..<colon])) else {
                return nil
            }
            call.headers[name] = String(line[colon...].dropFirst().drop { $0 == " " })
        }
        guard let length = Int(call.headers[.contentLength] ?? "0"), length <= bodyBytesMax else { return nil }
        while call.body.count < length {
            guard let bytes = await socket.read() else { return nil }
            call.body += bytes
        }
        return call
    }
}
