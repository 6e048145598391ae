// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import Model
package import ResourcePlan
package import Store

/// Reads custom resources and carries out the planner's decisions. An operator inside the daemon can use it directly.
package struct ResourceStore: Sendable {
    package struct Outcome<Value: Sendable>: Sendable {
        package var decision: Decision<Value>
        /// Of the command; nil if nothing was written.
        package var index: UInt64?
    }

    private let backend: NodeBackend
    private let request: APIRequest?

    /// - Parameter request: its caller's limits apply; nil for the cluster itself.
    package init(_ backend: NodeBackend, for request: APIRequest?) {
        self.backend = backend
        self.request = request
    }

    package func read<Value: Sendable>(
        _ body: @escaping @Sendable (ResourcePlanner, StateView) throws -> Value
    ) async throws -> Value {
        let rights: ResourcePlanner.Rights = ResourcePlanner.Rights(
            isBound: request?.caller.namespace != nil, isRestricted: request?.caller.isRestricted ?? false)
        return try await backend.state.read { view in
            try body(ResourcePlanner(view, now: Clock.now(), id: newID(), rights: rights), view)
        }
    }

    /// Decides from the current state, and again whenever another write came first.
    /// - Parameter isDeletion: a dry run reports a deletion, even if finalizers would delay it.
    package func write<Value: Sendable>(
        isDeletion: Bool = false, _ decide: @escaping @Sendable (ResourcePlanner) throws -> Decision<Value>
    ) async throws -> Outcome<Value> {
        var item = DryRunView.Item(kind: "resource", namespace: nil, name: "", change: "")
        do {
            let (decision, index) = try await backend.updateRecords(of: "`\(item.name)` or what it depends on") {
                () -> (ChangeRecords?, Decision<Value>) in
                let decision: Decision<Value> = try await read { planner, _ in try decide(planner) }
                let key: ResourceKey = decision.key
                item = DryRunView.Item(
                    kind: key.name.isEmpty ? "definition" : "resource", namespace: key.namespace,
                    name: key.name.isEmpty ? key.definition : key.title,
                    change: isDeletion ? "deleted" : decision.effect.rawValue)
                request?.audit(name: item.name, namespace: key.namespace ?? "")
                for app in decision.apps where decision.change != nil { try await checkDeletion(of: app) }
                return (decision.change, decision)
            }
            return Outcome(decision: decision, index: index)
        } catch is DryRun.Ended {
            throw DryRun.Ended(changes: [item])
        }
    }

    /// Tries the deletion as the caller would send it, so that the same rules apply.
    private func checkDeletion(of app: ObjectKey) async throws {
        guard let request else { return }
        let call: LocalCall = LocalCall("DELETE", "/v1/apps/\(app.name)?namespace=\(app.namespace)&dry_run=true")
        do { try await request.api.call(call, as: request.caller).check() } catch let problem as Problem {
            if problem.code == .notFound { return }
            guard problem.code == .forbidden else { throw problem }
            throw Problem(
                .forbidden, "this ownership covers app `\(app)`, which the caller may not delete: \(problem.detail)",
                hint: "ask an operator who may delete the app, or end its ownership with `resource own --remove`")
        }
    }
}
