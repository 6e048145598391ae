// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

extension Rollout {
    /// All of it has ended or was stopped, and it is to leave nothing behind. What never began is not over: whoever asked for it is
    /// to see why.
    var isToBeRemoved: Bool {
        let services = picture.services.filter { !$0.removed }
        guard !services.isEmpty, services.allSatisfy({ RunRemoval.isAsked(of: $0.spec) }) else { return false }
        if picture.isStopped {
            return !picture.tasks.isEmpty && picture.tasks.allSatisfy { $0.status.state.isTerminal }
        }
        return services.allSatisfy { service in
            let wanted = tasks(of: service).filter { $0.goal == .run }
            return !wanted.isEmpty && wanted.count >= service.replicas
                && wanted.allSatisfy { $0.isOver && $0.status.exitCode != nil }
        }
    }
}
