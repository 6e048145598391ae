// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
package import Model

extension ServiceAction {
    /// What makes an app run, or one service of it. Nobody stopped what ended by itself, so only new tasks run it again.
    package static func starting(_ app: String, service: String? = nil, _ client: Client) async -> ServiceAction {
        // A name that is wrong is told when it is started.
        let view: Answer<AppView>? = try? await client.call(AppAPI.get, app)
        guard let view = view?.value else { return .start }
        guard let service else { return view.hasEnded ? .restart : .start }
        return view.services.contains { $0.name == service && $0.hasEnded(in: view) } ? .restart : .start
    }
}

// Whether nothing of it runs, and nothing will by itself.

extension AppView {
    fileprivate var hasEnded: Bool {
        switch status {
        case .completed: true
        case .failed, .degraded: replicas.running == 0 && services.allSatisfy { $0.spec.restart == .no }
        case .deploying, .running, .deleting, .stopped, .asleep: false
        }
    }
}

extension ServiceView {
    fileprivate func hasEnded(in app: AppView) -> Bool {
        switch app.status {
        case .completed: return true
        case .deploying, .deleting, .stopped, .asleep: return false
        case .failed, .degraded, .running: break
        }
        guard stopped != true, replicas.desired > 0, replicas.running == 0 else { return false }
        switch spec.restart {
        case .no: return true
        // Any other reason is that of a failure, after which it is tried again.
        case .onFailure: return reason?.code == .completed
        case .always: return false
        }
    }
}
