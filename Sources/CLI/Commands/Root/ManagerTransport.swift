// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import FoundationEssentials
internal import Model

/// The way to a daemon as `mllm` goes it: by the paths at which installations of models are jobs, too.
struct ManagerTransport: Transport {
    let inner: any Transport

    private static let install = ManagerAPI.installWeights.description.path
    private static let aliases = [
        ManagerAPI.jobs.description, ManagerAPI.job.description, ManagerAPI.cancelJob.description,
        ManagerAPI.retryJob.description, ManagerAPI.installWeights.description,
    ]

    private struct Installation: Decodable {
        struct Job: Decodable { var id: String }
        var job: Job
    }

    static func around(_ terminal: Terminal) -> Terminal {
        var changed = terminal
        changed.connect = { socket in ManagerTransport(inner: terminal.connect(socket)) }
        changed.remote = { context in ManagerTransport(inner: terminal.remote(context)) }
        return changed
    }

    /// - Parameter path: of `/v1`, with its query.
    static func path(_ method: String, _ path: String) -> String {
        let end = path.firstIndex(of: "?") ?? path.endIndex
        let words = path[..<end].split(separator: "/")
        for alias in aliases where alias.method.rawValue == method {
            let pattern = alias.original.path.split(separator: "/")
            guard words.elementsEqual(pattern, by: { $0 == $1 || $1.hasPrefix("{") }) else { continue }
            var names = zip(words, pattern).filter { $1.hasPrefix("{") }.map(\.0)[...]
            let parts = alias.path.split(separator: "/").map { $0.hasPrefix("{") ? names.removeFirst() : $0 }
            return "/" + parts.joined(separator: "/") + String(path[end...])
        }
        return path
    }

    func send(_ request: APIRequest) async throws -> APIReply {
        var asked = request
        asked.path = Self.path(request.method, request.path)
        let reply = try await inner.send(asked)
        // What is there already needs nobody to follow it. A daemon that does not say how it is called has begun all the same.
        if reply.status == 202, asked.path.hasPrefix(Self.install),
            let begun = try? JSON.decode(Installation.self, from: Data(reply.body))
        {
            Terminal.current.note("installing as job `\(begun.job.id)`")
        }
        return reply
    }

    func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> { inner.lines(request) }
    func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> { inner.pieces(request) }
}
