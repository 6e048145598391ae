// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

/// Hands the requests of a run to this node's routes, so that each passes the guards of the run's caller.
struct LocalTransport: Transport {
    let api: LocalAPI
    let caller: Caller
    let grant: StoredGrant
    let backend: NodeBackend

    func send(_ request: APIClient.APIRequest) async throws -> APIClient.APIReply {
        try Task.checkCancellation()
        var call = LocalCall(request.method, request.path)
        if case .bytes(let bytes) = request.body { call.body = bytes }
        for (name, value) in request.headers {
            if let field = HTTPField.Name(name) { call.headers[field] = value }
        }
        let sender: Caller
        do { sender = try await self.sender(of: request) } catch let problem as Problem {
            throw CLIError.local(problem)
        }
        // A write runs to its end even if the run is interrupted, so that the undoing finds its result.
        let reply = await Task.detached { [call] in await api.call(call, as: sender) }.value
        let headers = reply.headers.map { ($0.name.canonicalName, $0.value) }
        return APIClient.APIReply(
            status: reply.status, headers: Dictionary(keepingFirst: headers), body: reply.body)
    }

    /// A run reads only the ends of logs, so the whole reply is one piece.
    func pieces(_ request: APIClient.APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        AsyncThrowingStream { continuation in
            Task {
                do {
                    let reply = try await send(request)
                    guard reply.isSuccess else { throw RefusedReply(reply: reply) }
                    continuation.yield(reply.body)
                    continuation.finish()
                } catch {
                    continuation.finish(throwing: error)
                }
            }
        }
    }

    func lines(_ request: APIClient.APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        AsyncThrowingStream { throw CLIError(.general, "a run follows no stream") }
    }

    /// The caller with the permissions that it still has, within the limits of the request.
    private func sender(of request: APIClient.APIRequest) async throws -> Caller {
        let limits = try request.headers[CallerLimits.header].map { try CallerLimits(parsing: $0) }
        let sender = try caller.narrowed(to: limits)
        guard request.method != "GET" else { return sender }
        let holder = try await backend.state.read { try backend.grants.resolve(grant, in: $0, now: Clock.now()) }
        if let end = holder.end { throw Problem(.unauthenticated, "\(caller) has lost its access: \(end)") }
        return try sender.narrowed(to: holder.caller.limits)
    }
}
