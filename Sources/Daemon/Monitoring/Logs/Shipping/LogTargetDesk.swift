// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import DaemonSupport
internal import FoundationEssentials
internal import HTTPClient
package import Model
package import Replication
package import Secrets
package import Store

/// What this node knows of log targets: what opens their addresses, how far it is with each, and whether they take a line.
package final class LogTargetDesk: Sendable {
    package let node: NodeID
    package let state: StateMachine
    package let progress = LogProgress()
    /// What of this node's work waits for those who want traces.
    package let traces: TraceQueue
    private let seal: ClusterSeal
    private let http = HTTPClient(transfersMax: 20, proxies: .environment())
    /// For a line that somebody waits for.
    private static let trialLimit = Duration.seconds(10)

    package init(node: NodeID, state: StateMachine, seal: ClusterSeal, traces: TraceQueue) {
        self.node = node
        self.state = state
        self.seal = seal
        self.traces = traces
    }

    /// - Throws: `busy` while no node that holds the cluster's key answers.
    func client(for row: LogTargetRow, limit: Duration = LogTargetClient.limit) async throws -> LogTargetClient {
        let files = seal.files
        let secret: SecretBytes
        do {
            secret = try await seal.open(
                LogTargetCall.logTargetSettings(row.name), result: \.secret, here: { try Self.open(row, files) })
        } catch let fault as ClusterSeal.Fault {
            throw Problem(
                .busy, "no node can currently decrypt the address of log target `\(row.name)`\(fault.text)",
                hint: "run `hivemind node ls` to check the nodes")
        }
        return try LogTargetClient(
            try JSON.decodeExact(LogTargetSettings.self, from: Data(secret.bytes)), http: http, limit: limit)
    }

    /// On a node that holds the cluster's key.
    package static func open(_ row: LogTargetRow, _ files: ClusterFiles) throws -> SecretBytes {
        guard let key = files.clusterKey() else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        return SecretBytes(Array(try key.open(row.sealed).utf8))
    }

    package func seal(_ settings: LogTargetSettings) async throws -> String {
        try await seal.seal(Secret(String(utf8: try JSON.encodeExact(settings))))
    }

    /// Sends a line there now, or a span.
    package func greet(_ settings: LogTargetSettings, isForTraces: Bool) async throws -> LogTargetTrial {
        try await greet(try LogTargetClient(settings, http: http, limit: Self.trialLimit), isForTraces)
    }

    package func greet(_ name: String) async throws -> LogTargetTrial {
        guard let row = try await state.read({ try $0.logTargets() }).first(where: { $0.name == name }) else {
            throw Problem(
                .notFound, "no log target \(Validation.shown(name))",
                hint: "run `hivemind log-target ls` to list the log targets")
        }
        return try await greet(try await client(for: row, limit: Self.trialLimit), row.isForTraces)
    }

    private func greet(_ client: LogTargetClient, _ isForTraces: Bool) async throws -> LogTargetTrial {
        let node = node
        let name = try await state.read { try $0.node(node)?.name } ?? node.raw
        var batch = LogBatch()
        if isForTraces {
            let now = Clock.now().milliseconds * 1_000_000
            func random() -> String { DeployTrace.number(UInt64.random(in: 1...UInt64.max)) }
            batch.node = name
            batch.spans = [TraceSpan(trace: random() + random(), id: random(), name: "test", start: now, end: now)]
        } else {
            let text = "test message: node \(name) can send to this target"
            let app = ObjectKey(namespace: ObjectKey.defaultNamespace, name: "hivemind")
            batch.add(
                [TaskLogLine(at: Clock.now(), stream: .stdout, text: text)], first: 0,
                of: LineSource(node: name, task: "test", app: app, service: "hivemind", replica: nil))
        }
        let begun = ContinuousClock.now
        var error: String?
        do { error = try await client.send(batch)?.why } catch let away as LogTargetClient.Away { error = away.why }
        return LogTargetTrial(
            node: name, milliseconds: Int64((ContinuousClock.now - begun) / .milliseconds(1)), error: error)
    }
}
