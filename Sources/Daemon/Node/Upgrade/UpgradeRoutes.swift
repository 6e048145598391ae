// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import FeatureAPI
internal import FoundationEssentials
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Raft
internal import Replication
internal import Store

/// The node that a client talks to passes each step of an upgrade on to the others.
package struct UpgradeRoutes: Sendable {
    private static let pieceBytes: Int = 1 << 20

    private let backend: NodeBackend

    package static func routes(_ backend: NodeBackend) -> [Route] {
        let steps = UpgradeRoutes(backend: backend)
        return [
            Route(UpgradeAPI.status) { _ in try .json(try await steps.view()) },
            Route(UpgradeAPI.begin) { request in
                try await steps.begin(try request.json(for: UpgradeAPI.begin))
                return APIReply(.noContent)
            },
            Route(UpgradeAPI.renew, isAudited: false) { request in
                let call = UpgradeCall.renewUpgrade(lock: try request.json(for: UpgradeAPI.renew).id)
                _ = try await steps.askAll(call, deadline: .seconds(1))
                return APIReply(.noContent)
            },
            Route(UpgradeAPI.upload, isImageWork: true) { request in
                guard let lock = request.query["lock"], let sha256 = request.query["sha256"], let file = request.archive
                else { throw Problem(.badRequest, "the parameters `lock` and `sha256` are required") }
                let call = UpgradeCall.storePackage(
                    request: NodeUpgradeRequest(lock: lock, sha256: sha256), upload: file)
                return try .json(try required(try await steps.askSelf(call).package))
            },
            Route(UpgradeAPI.prepare, isImageWork: true) { request in
                try .json(try await steps.prepare(request.name, try request.json(for: UpgradeAPI.prepare)))
            },
            Route(UpgradeAPI.start) { request in
                let call = UpgradeCall.startUpgrade(request: try request.json(for: UpgradeAPI.start))
                try await steps.ask(call, of: try await steps.node(request.name))
                return APIReply(.accepted)
            },
            Route(UpgradeAPI.end) { request in
                let call = UpgradeCall.endUpgrade(lock: try request.json(for: UpgradeAPI.end).id)
                _ = try await steps.askAll(call, deadline: .seconds(5))
                return APIReply(.noContent)
            },
        ]
    }

    private func view() async throws -> UpgradeView {
        let answers: [NodeID: UpgradeCall.Answer] = try await askAll(.upgradeReport, deadline: .seconds(3))
        // Read after the answers, so that the leader and the versions are at least as recent as the reports.
        let (rows, level) = try await backend.state.read { (try $0.nodes(), try $0.meta().level) }
        let leader: UInt64? = backend.core.status.consensus.leader
        let nodes: [UpgradeView.Node] = rows.sorted { $0.name < $1.name }.map { row in
            UpgradeView.Node(
                name: row.name, version: row.version, state: row.liveness.rawValue, isVoter: row.role == .voter,
                report: answers[row.id]?.report)
        }
        return UpgradeView(leader: rows.first { $0.member == leader }?.name, featureLevel: level.rawValue, nodes: nodes)
    }

    private func begin(_ lock: UpgradeLock) async throws {
        guard (1...64).contains(lock.id.utf8.count), UpgradeLock.timeoutRange.contains(lock.timeoutMilliseconds) else {
            throw Problem(
                .badRequest, "`id` must have 1 to 64 bytes, and `timeout_milliseconds` must be 1000 to 600000")
        }
        try UpgradePlan.check(try await view())
        do {
            // All upgrades lock in the same order, so exactly one of two concurrent ones succeeds.
            for node in try await backend.state.read({ try $0.nodes() }).sorted(by: { $0.name < $1.name }) {
                try await ask(.beginUpgrade(lock: lock), of: node)
            }
        } catch {
            _ = try await askAll(.endUpgrade(lock: lock.id), deadline: .seconds(5))
            throw error
        }
    }

    private func prepare(_ name: String, _ request: NodeUpgradeRequest) async throws -> UpgradePackage {
        let node: NodeRow = try await node(name)
        let file: String = try required(try await askSelf(.locatePackage(request: request)).file)
        let bytes: Int64 = node.id == backend.identity.id ? 0 : UpgradeFiles.size(of: file) ?? 0
        for offset in stride(from: 0, to: bytes, by: Self.pieceBytes) {
            let data: Data = try await blocking {
                Data(try UpgradeFiles.bytes(of: file, at: offset, count: Self.pieceBytes))
            }
            try await ask(.receivePackage(request: request, bytes: bytes, offset: offset, data: data), of: node)
        }
        return try required(
            try await ask(.prepareUpgrade(request: request), of: node, deadline: .seconds(1500)).package)
    }

    private func askSelf(_ call: UpgradeCall) async throws -> UpgradeCall.Answer {
        try await backend.calls.ask(call, ofAny: try await node(backend.identity.name), deadline: .seconds(600))
    }

    private func node(_ name: String) async throws -> NodeRow {
        guard let node = try await backend.state.read({ try $0.nodes() }).first(where: { $0.name == name }) else {
            throw Problem(
                .notFound, "no node \(Validation.shown(name))", hint: "run `hivemind node ls` to list the nodes")
        }
        return node
    }

    /// - Throws: a `Problem` that names the node.
    @discardableResult
    private func ask(
        _ call: UpgradeCall, of node: NodeRow, deadline: Duration = .seconds(30)
    ) async throws -> UpgradeCall.Answer {
        do {
            // The link for long calls keeps a package from delaying the node's heartbeats.
            return node.id == backend.identity.id
                ? try await backend.calls.ask(call, ofAny: node, deadline: deadline)
                : try await backend.calls.ask(call, of: node, deadline: deadline, isLong: true)
        } catch let problem as Problem {
            throw Problem(problem.code, "node `\(node.name)`: \(problem.detail)", hint: problem.hint)
        } catch let error as PeerError {
            throw Problem(
                .conflict, "node `\(node.name)` is not responding: \(error.message)",
                hint: "check its daemon, then run the command again")
        }
    }

    /// The answers of the nodes that support upgrades and respond in time.
    private func askAll(_ call: UpgradeCall, deadline: Duration) async throws -> [NodeID: UpgradeCall.Answer] {
        let (nodes, level) = try await backend.state.read { (try $0.nodes(), try $0.meta().level) }
        return await withTaskGroup(of: (NodeID, UpgradeCall.Answer?).self) { group in
            for node in nodes where level >= .level6 || UpgradePlan.supportsUpgrades(node.version) {
                group.addTask { (node.id, try? await backend.calls.ask(call, ofAny: node, deadline: deadline)) }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }
}

private func required<Value>(_ value: Value?) throws(Problem) -> Value {
    guard let value else { throw Problem(.internal, "the node's response is incomplete") }
    return value
}
