// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Logging
internal import Model
package import Replication
package import ServiceLifecycle
internal import Store
internal import Synchronization

/// Runs all controllers of a node. They start when the node leads and has applied an entry of its own term, so they see
/// every earlier write. They are cancelled when the term ends.
package final class ControllerRunner: Sendable {
    private struct Running: Service {
        let runner: ControllerRunner
        let controllers: [any Controller]

        func run() async { await cancelWhenGracefulShutdown { await runner.run(controllers) } }
    }

    /// Writes within this time share one call of `Controller.keys`.
    private static let gatherTime: Duration = .milliseconds(50)
    private static let failuresMax: Int = 200

    private let core: CoreOwner
    private let log: Logger
    private let loops: Mutex<[any AnyControllerLoop]> = Mutex([])

    package init(core: CoreOwner, log: Logger) {
        self.core = core
        self.log = log
    }

    /// A node runs one such service, with all its controllers.
    package func service(of controllers: [any Controller]) -> any Service {
        Running(runner: self, controllers: controllers)
    }

    /// Runs a key for a reason that is no write, such as a webhook. It has no effect unless this node leads.
    package func wake<C: Controller>(_ type: C.Type, _ key: C.Key) {
        for case let loop as ControllerLoop<C> in loops.withLock({ $0 }) { loop.add([key]) }
    }

    private func run(_ controllers: [any Controller]) async {
        let all = controllers.map { makeLoop($0) }
        loops.withLock { $0 = all }
        // Controllers hold references to this object.
        defer { loops.withLock { $0 = [] } }
        await withDiscardingTaskGroup { group in
            for loop in all { group.addTask { await loop.run() } }
            await follow(all)
        }
    }

    private func makeLoop(_ controller: some Controller) -> any AnyControllerLoop {
        ControllerLoop(controller, state: core.state, log: log)
    }

    private func follow(_ loops: [any AnyControllerLoop]) async {
        var term: UInt64?
        for await _ in core.leaderFeed.signals {
            let news = core.leaderFeed.take()
            if news.term != term {
                // A new term starts with a listing, which covers the writes until now.
                term = news.term
                for loop in loops { loop.lead(in: term) }
            } else if term != nil {
                await distribute(news.touched, to: loops)
                try? await Task.sleep(for: Self.gatherTime)
            }
        }
    }

    private func distribute(_ touched: Touched?, to loops: [any AnyControllerLoop]) async {
        if let touched, !touched.changes.contains(where: { $0.concernsAllKeys }) {
            let read: Void? = try? await core.state.read { view in for loop in loops { loop.note(touched, in: view) } }
            if read != nil { return }
        }
        for loop in loops { loop.listKeys() }
    }

    // MARK: - Reports

    /// Prometheus text.
    package var metricsText: String { ControllerMetrics.text(loops.withLock { $0 }.map { ($0.name, $0.metrics) }) }

    /// The failing keys of this node, oldest first.
    /// - Parameter namespace: nil for all namespaces and the cluster's own objects.
    package func ownFailures(in namespace: String?) -> [ControllerFailure] {
        let all = loops.withLock { $0 }.flatMap(\.failures).filter { namespace == nil || $0.namespace == namespace }
        return Array(all.sorted { $0.since < $1.since }.prefix(Self.failuresMax))
    }

    /// The failing keys of the leader. Empty if no leader responds, or if it runs a version without controllers.
    package func failures(in namespace: String?, asking calls: NodeCalls) async throws -> [ControllerFailure] {
        guard let member = core.consensus.status.leader, member != core.member else {
            return ownFailures(in: namespace)
        }
        guard let leader = try await core.state.read({ try $0.nodes().first { $0.member == member } }) else {
            return []
        }
        let call = ControllerCall.controllerFailures(namespace: namespace)
        // `why` and `doctor` report an unreachable leader themselves, and must answer without one.
        return (try? await calls.ask(call, of: leader, deadline: .seconds(1)))?.failures ?? []
    }

    /// Makes this node answer `failures` for the other nodes.
    package func register(with calls: NodeCalls) {
        calls.register(ControllerCall.self) { [self] call, _ in
            switch call {
            case .controllerFailures(let namespace): ControllerCall.Answer(failures: ownFailures(in: namespace))
            }
        }
    }
}

extension Change {
    fileprivate var concernsAllKeys: Bool {
        if case .importState(let change) = self { return change.changesEverything }
        return if case .raiseLevel = self { true } else { false }
    }
}
