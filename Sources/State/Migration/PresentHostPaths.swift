// SPDX-License-Identifier: Apache-2.0
internal import Model

extension Applier {
    /// Records where each service runs, or has run last, as the home of its host paths.
    func recordPresentHostPaths() throws {
        let view: StateView = StateView(db: db)
        for service in try view.services() where !service.spec.hostDataPaths.isEmpty {
            let started: [TaskRow] = try view.tasks(app: service.app).filter {
                $0.service == service.name && $0.status.startedAt != nil
            }
            let living: [TaskRow] = started.filter { !$0.status.state.isTerminal }
            let tasks: [TaskRow] = living.isEmpty ? started.suffix(max(service.replicas, 1)) : living
            // All start before the first one ends, or each would replace the one before.
            for var task in tasks {
                task.status.state = .running
                try recordHostPaths(of: task, hasStarted: true)
            }
            for task in tasks { try recordHostPaths(of: task, hasStarted: false) }
        }
    }
}
