// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Model

extension ServiceAction {
    /// A service that has exited is not marked as stopped, so `start` restarts it.
    /// - Parameter service: nil for the whole app.
    /// - Returns: the answer to the last request.
    package func send(to app: String, service: String? = nil, _ client: Client) async throws -> Answer<AppView> {
        func call(_ action: ServiceAction, _ service: String?) async throws -> Answer<AppView> {
            try await client.call(AppAPI.endpoint(for: action), app, query: [("service", service)])
        }
        // The start reports a wrong name.
        guard self == .start, let view: AppView = try? await client.call(AppAPI.get, app).value else {
            return try await call(self, service)
        }
        let ended: [ServiceView] = view.services.filter { $0.hasEnded(in: view) }
        if service == nil ? ended == view.services : ended.contains(where: { $0.name == service }) {
            return try await call(.restart, service)
        }
        var answer: Answer<AppView> = try await call(.start, service)
        // A migration that others have waited for has done its work.
        let awaited: [String] = view.services.flatMap { $0.spec.dependsOn ?? [] }
            .filter { $0.condition == .completed }.map(\.service)
        for other in ended where service == nil && !(awaited.contains(other.name) && other.reason?.code == .completed) {
            answer = try await call(.restart, other.name)
        }
        return answer
    }
}

extension ServiceView {
    /// Whether a replica has ended that nothing will start again.
    fileprivate func hasEnded(in app: AppView) -> Bool {
        switch app.status {
        case .completed: return true
        case .deploying, .deleting, .stopped, .asleep: return false
        case .failed, .degraded, .running: break
        }
        guard stopped != true, replicas.running < replicas.desired else { return false }
        switch spec.restart {
        case .no: return replicas.running == 0 || [.exited, .killed, .outOfMemory].contains(reason?.code)
        // Any other reason is that of a failure, after which it is tried again.
        case .onFailure: return replicas.running == 0 && reason?.code == .completed
        case .always: return false
        }
    }
}
