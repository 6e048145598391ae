// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
package import Logs
internal import Model
internal import Replication
internal import Store

/// Where lines of containers are sent.
package struct LogTargets: Sendable {
    private let backend: NodeBackend
    private let desk: LogTargetDesk

    package init(_ backend: NodeBackend, desk: LogTargetDesk) {
        self.backend = backend
        self.desk = desk
    }

    private static let askDeadline = Duration.seconds(3)
    /// A target may take its time.
    private static let trialDeadline = Duration.seconds(15)

    package func logTargets() async throws -> ItemList<LogTargetView> {
        let own = backend.identity.id
        let (rows, nodes, index) = try await backend.state.read {
            (try $0.logTargets(), try $0.nodes(), try $0.meta().appliedIndex)
        }
        guard !rows.isEmpty else { return ItemList(items: [], index: index) }
        let answers = try await backend.calls.askOthers(LogTargetCall.logProgress, deadline: Self.askDeadline)
        let (others, silent) = NodeCalls.gathered(answers, from: nodes.filter { $0.id != own }, \.logProgress)
        let all = [desk.progress.all(now: Clock.now())] + others
        return ItemList(
            items: rows.map { row in
                LogTargetView(
                    row, nodes: all.compactMap { $0[row.name] }.sorted(on: \.node),
                    silent: silent.nilIfEmpty)
            }, index: index)
    }

    /// Sends a line there first: an address that takes nothing is refused.
    package func putLogTarget(_ name: String, _ request: LogTargetRequest) async throws -> Written<LogTargetView> {
        let address = try request.check()
        let settings = LogTargetSettings(url: request.url, headers: request.headers ?? [])
        if let error = try await desk.greet(settings, isForTraces: request.traces == true).error {
            throw Problem(
                .conflict, "cannot send to log target `\(name)`: \(error)", hint: "check the address of the log target")
        }
        let apps: [String] = request.audit == true ? [LogTargetRow.auditSource] : request.apps ?? []
        let row = LogTargetRow(
            name: name, kind: address.kind, host: address.host, sealed: try await desk.seal(settings),
            apps: apps, namespaces: request.namespaces ?? [], createdAt: Clock.now(),
            isForTraces: request.traces == true)
        let (index, effect) = try await backend.write(.putLogTarget(row))
        return Written(value: LogTargetView(row, nodes: [], silent: nil), created: effect == .created, index: index)
    }

    /// Every node sends a line: each has a way of its own to the target.
    package func testLogTarget(_ name: String) async throws -> NodesList<LogTargetTrial> {
        let own = backend.identity.id
        let (nodes, index) = try await backend.state.read { (try $0.nodes(), try $0.meta().appliedIndex) }
        async let here = desk.greet(name)
        let answers = try await backend.calls.askOthers(LogTargetCall.tryLogTarget(name), deadline: Self.trialDeadline)
        let (others, silent) = NodeCalls.gathered(answers, from: nodes.filter { $0.id != own }, \.logTrial)
        return NodesList(
            items: ([try await here] + others).sorted(on: \.node), index: index, silent: silent)
    }
}

extension LogTargetView {
    init(_ row: LogTargetRow, nodes: [LogTargetProgress], silent: [SilentNode]?) {
        self.init(
            name: row.name, kind: row.kind, host: row.host, apps: row.isForAudit ? [] : row.apps,
            namespaces: row.namespaces, createdAt: row.createdAt, traces: row.isForTraces, nodes: nodes, silent: silent)
        audit = row.isForAudit ? true : nil
    }
}
