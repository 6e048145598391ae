// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
internal import Logs
internal import Model
internal import Store

/// Where lines of containers are sent.
extension NodeBackend {
    private static let askDeadline = Duration.seconds(3)
    /// A target may take its time.
    private static let trialDeadline = Duration.seconds(15)

    package func logTargets() async throws -> ItemList<LogTargetView> {
        let own = identity.id
        let (rows, nodes, index) = try await state.read {
            (try $0.logTargets(), try $0.nodes(), try $0.meta().appliedIndex)
        }
        guard !rows.isEmpty else { return ItemList(items: [], index: index) }
        let answers = try await calls.askOthers(LogTargetCall.logProgress, deadline: Self.askDeadline)
        let (others, silent) = Self.gathered(answers, from: nodes.filter { $0.id != own }, \.logProgress)
        let all = [logTargetDesk.progress.all(now: Clock.now())] + others
        return ItemList(
            items: rows.map { row in
                LogTargetView(
                    row, nodes: all.compactMap { $0[row.name] }.sorted { $0.node < $1.node },
                    silent: silent.isEmpty ? nil : silent)
            }, index: index)
    }

    /// Sends a line there first: an address that takes nothing is refused.
    package func putLogTarget(_ name: String, _ request: LogTargetRequest) async throws -> Written<LogTargetView> {
        let address = try request.check()
        try await core.require(request.audit == true ? .level6 : .level5)
        let settings = LogTargetSettings(url: request.url, headers: request.headers ?? [])
        if let error = try await logTargetDesk.greet(settings, isForTraces: request.traces == true).error {
            throw Problem(
                .conflict, "cannot send to log target `\(name)`: \(error)", hint: "check the address of the log target")
        }
        let apps: [String] = request.audit == true ? [LogTargetRow.auditSource] : request.apps ?? []
        let row = LogTargetRow(
            name: name, kind: address.kind, host: address.host, sealed: try await logTargetDesk.seal(settings),
            apps: apps, namespaces: request.namespaces ?? [], createdAt: Clock.now(),
            isForTraces: request.traces == true)
        let (index, effect) = try await write(.putLogTarget(row))
        return Written(value: LogTargetView(row, nodes: [], silent: nil), created: effect == .created, index: index)
    }

    package func removeLogTarget(_ name: String) async throws -> UInt64 {
        try await write(.removeLogTarget(LogTargetChange(name: name))).index
    }

    /// Every node sends a line: each has a way of its own to the target.
    package func testLogTarget(_ name: String) async throws -> NodesList<LogTargetTrial> {
        let own = identity.id
        let (nodes, index) = try await state.read { (try $0.nodes(), try $0.meta().appliedIndex) }
        async let here = logTargetDesk.greet(name)
        let answers = try await calls.askOthers(LogTargetCall.tryLogTarget(name), deadline: Self.trialDeadline)
        let (others, silent) = Self.gathered(answers, from: nodes.filter { $0.id != own }, \.logTrial)
        return NodesList(
            items: ([try await here] + others).sorted { $0.node < $1.node }, index: index, silent: silent)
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
