// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import FeatureAPI
internal import FoundationEssentials
package import HTTPAPI
internal import HTTPTypes
internal import Idioms
internal import Model
internal import Raft
internal import Replication
internal import Store

/// The node that a client talks to passes each step of an upgrade on to the others.
package struct UpgradeRoutes: Sendable {
    private static let pieceBytes: Int = 1 << 20

    let backend: NodeBackend

    package static func routes(_ backend: NodeBackend) -> [Route] {
        let steps = UpgradeRoutes(backend: backend)
        var addPackage = Route(UpgradeAPI.addPackage, isImageWork: true) { request in
            let call = UpgradeCall.addPackage(upload: try required(request.archive), sha256: request.query["sha256"])
            return try .json(try required(try await steps.askSelf(call).upload), .created)
        }
        addPackage.archiveBytesMax = UpgradePackage.bytesMax
        return [
            addPackage,
            Route(UpgradeAPI.run) { request in
                let call = UpgradeCall.runUpgrade(request: try request.json(for: UpgradeAPI.run))
                try UpgradePlan.check(try await steps.view())
                return try .json(try required(try await steps.askSelf(call).run), .accepted)
            },
            Route(UpgradeAPI.cancel) { request in
                request.audit(action: "cancel-upgrade")
                guard let run = try await steps.view().run, run.state == .running else {
                    throw Problem(
                        .conflict, "no responding node is running an upgrade",
                        hint: "to stop `hivemind cluster upgrade`, press Ctrl-C in its terminal")
                }
                try await steps.ask(.cancelUpgrade, of: try await steps.node(run.node))
                return APIReply(.noContent)
            },
            Route(UpgradeAPI.status) { _ in try .json(try await steps.view()) },
            Route(UpgradeAPI.begin) { request in
                try await steps.begin(try request.json(for: UpgradeAPI.begin))
                return APIReply(.noContent)
            },
            Route(UpgradeAPI.renew, isAudited: false) { request in
                try await steps.renew(try request.json(for: UpgradeAPI.renew).id)
                return APIReply(.noContent)
            },
            Route(UpgradeAPI.upload, isImageWork: true) { request in
                guard let lock = request.query["lock"], let sha256 = request.query["sha256"], let file = request.archive
                else { throw Problem(.badRequest, "the parameters `lock` and `sha256` are required") }
                return try .json(try await steps.store(file, NodeUpgradeRequest(lock: lock, sha256: sha256)))
            },
            Route(UpgradeAPI.prepare, isImageWork: true) { request in
                try .json(try await steps.prepare(request.name, try request.json(for: UpgradeAPI.prepare)))
            },
            Route(UpgradeAPI.start) { request in
                try await steps.start(request.name, try request.json(for: UpgradeAPI.start))
                return APIReply(.accepted)
            },
            Route(UpgradeAPI.end) { request in
                try await steps.end(try request.json(for: UpgradeAPI.end).id)
                return APIReply(.noContent)
            },
        ]
    }

    func renew(_ lock: String) async throws { _ = try await askAll(.renewUpgrade(lock: lock), deadline: .seconds(1)) }
    func end(_ lock: String) async throws { _ = try await askAll(.endUpgrade(lock: lock), deadline: .seconds(5)) }

    func store(_ file: String, _ request: NodeUpgradeRequest) async throws -> UpgradePackage {
        try required(try await askSelf(.storePackage(request: request, upload: file)).package)
    }

    func start(_ name: String, _ request: NodeUpgradeRequest) async throws {
        try await ask(.startUpgrade(request: request), of: try await node(name))
    }

    func view() async throws -> UpgradeView {
        let answers: [NodeID: UpgradeCall.Answer] = try await askAll(.upgradeReport, deadline: .seconds(3))
        // Read after the answers, so that the leader and the versions are at least as recent as the reports.
        let (rows, level) = try await backend.state.read { (try $0.nodes(), try $0.meta().level) }
        let leader: UInt64? = backend.core.status.consensus.leader
        let nodes: [UpgradeView.Node] = rows.sorted(on: \.name).map { row in
            UpgradeView.Node(
                name: row.name, version: row.version, state: row.liveness.rawValue, isVoter: row.role == .voter,
                report: answers[row.id]?.report)
        }
        var view = UpgradeView(
            leader: rows.first { $0.member == leader }?.name, featureLevel: level.rawValue, nodes: nodes)
        let runs: [UpgradeProgress] = answers.values.compactMap(\.run).sorted(on: \.startedAt)
        view.run = runs.first { $0.state == .running } ?? runs.last
        return view
    }

    func begin(_ lock: UpgradeLock) async throws {
        guard (1...64).contains(lock.id.utf8.count), UpgradeLock.timeoutRange.contains(lock.timeoutMilliseconds) else {
            throw Problem(
                .badRequest, "`id` must have 1 to 64 bytes, and `timeout_milliseconds` must be 1000 to 600000")
        }
        try UpgradePlan.check(try await view())
        do {
            // All upgrades lock in the same order, so exactly one of two concurrent ones succeeds.
            for node in try await backend.nodeRows().sorted(on: \.name) {
                try await ask(.beginUpgrade(lock: lock), of: node)
            }
        } catch {
            try await end(lock.id)
            throw error
        }
    }

    func prepare(_ name: String, _ request: NodeUpgradeRequest) async throws -> UpgradePackage {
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
        guard let node = try await backend.nodeRows().first(where: { $0.name == name }) else {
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

    /// The answers of the nodes that respond in time.
    private func askAll(_ call: UpgradeCall, deadline: Duration) async throws -> [NodeID: UpgradeCall.Answer] {
        let nodes: [NodeRow] = try await backend.nodeRows()
        let answers = await backend.calls.answers(to: call, of: nodes, deadline: deadline)
        return answers.reduce(into: [:]) { $0[$1.node.id] = try? $1.answer.get() }
    }
}

private func required<Value>(_ value: Value?) throws(Problem) -> Value {
    guard let value else { throw Problem(.internal, "the node's response is incomplete") }
    return value
}
