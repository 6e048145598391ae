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

    private static let patience: Duration = .seconds(10)
    /// A slow cluster needs more time for the same number of concurrent writers.
    private static let attemptsMin: Int = 16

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
        let end: ContinuousClock.Instant = .now + Self.patience
        var pauseMax: Int = 2, attempts: Int = 0
        while true {
            try await backend.readBarrier(.linearizable)
            let decision: Decision<Value> = try await read { planner, _ in try decide(planner) }
            let key: ResourceKey = decision.key
            let item: DryRunView.Item = DryRunView.Item(
                kind: key.name.isEmpty ? "definition" : "resource", namespace: key.namespace,
                name: key.name.isEmpty ? key.definition : key.title,
                change: isDeletion ? "deleted" : decision.effect.rawValue)
            request?.audit(name: item.name, namespace: key.namespace ?? "")
            guard let change = decision.change else { return Outcome(decision: decision, index: nil) }
            for app in decision.apps { try await checkDeletion(of: app) }
            do {
                return Outcome(decision: decision, index: try await backend.write(.changeRecords(change)).index)
            } catch is DryRun.Ended {
                throw DryRun.Ended(changes: [item])
            } catch let problem as Problem where problem.code == .preconditionFailed {
                attempts += 1
                guard ContinuousClock.now < end || attempts < Self.attemptsMin else {
                    throw Problem(
                        .busy, "other writes keep changing `\(item.name)` or what it depends on", hint: "try again")
                }
                try await Task.sleep(for: .milliseconds(Int.random(in: 0...pauseMax)))
                pauseMax = min(2 * pauseMax, 200)
            }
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
