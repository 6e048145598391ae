// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import Replication
internal import Store
internal import Synchronization

/// The output of the builds of one deploy. It stays in the memory of the node that builds, so that clients can follow it.
final class BuildLog: Sendable {
    private struct State {
        var view: BuildLogView
        var tail: [UInt8] = []
        /// A secret may arrive in two pieces, so a line is held back until it is whole.
        var pending: [UInt8] = []
    }

    static let bytesMax: Int = 256 << 10
    private static let logsMax: Int = 64
    /// Oldest first. The simulator runs several nodes in one process.
    private static let kept: Mutex<[(node: NodeID, app: ObjectKey, log: BuildLog)]> = Mutex([])

    private let secrets: [Secret]
    private let state: Mutex<State>

    init(id: String, hiding secrets: [Secret]) {
        self.secrets = secrets.flatMap { $0.text.split(whereSeparator: \.isNewline) }.map { line in
            Secret(String(line.reversed().drop(while: \.isWhitespace).reversed()))
        }
        state = Mutex(State(view: BuildLogView(id: id, startedAt: Clock.now())))
    }

    /// Replaces the app's previous log on this node.
    static func begin(for app: ObjectKey, on backend: NodeBackend, hiding secrets: [Secret]) -> BuildLog {
        let node: NodeID = backend.calls.own
        let log: BuildLog = BuildLog(id: "\(node.raw).\(newID())", hiding: secrets)
        kept.withLock { $0 = $0.filter { $0.node != node || $0.app != app }.suffix(logsMax - 1) + [(node, app, log)] }
        return log
    }

    static func latest(of app: ObjectKey, on backend: NodeBackend) -> BuildLog? {
        kept.withLock { $0.last { $0.node == backend.calls.own && $0.app == app }?.log }
    }

    /// - Parameter id: of a log that the client has read before. Only its node is asked then.
    static func find(_ app: ObjectKey, id: String?, after: Int, _ backend: NodeBackend) async throws -> BuildLogView {
        let nodes: [NodeRow] = try await backend.state.read { try $0.nodes() }.filter { node in
            id.map { $0.hasPrefix("\(node.id.raw).") } ?? (node.liveness == .ready || node.id == backend.calls.own)
        }
        let answers = await backend.calls.answers(
            to: ProjectCall.buildLog(app, id: id, after: after), of: nodes, deadline: .seconds(2))
        let logs: [BuildLogView] = answers.compactMap { (try? $0.answer.get())?.log }
        guard let log: BuildLogView = logs.max(by: { $0.startedAt < $1.startedAt }) else {
            throw Problem(
                .notFound, "no node has a build log of app `\(app)`",
                hint: "a node keeps the logs of its last \(logsMax) builds until its daemon restarts")
        }
        return log
    }

    func append(_ text: String) {
        state.withLock { state in
            state.pending += text.utf8
            let end: Int? = state.pending.lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 }
            flush(end ?? (state.pending.count > Self.bytesMax ? state.pending.count : 0), &state)
        }
    }

    func end(_ result: BuildLogView.State) {
        state.withLock { state in
            flush(state.pending.count, &state)
            state.view.state = result
        }
    }

    /// - Parameter id: the log to which `after` refers. Another log is returned from its start.
    func view(after: Int, of id: String?) -> BuildLogView {
        state.withLock { state in
            var view: BuildLogView = state.view
            let count: Int = id == view.id ? view.end - min(max(0, after), view.end) : view.end
            view.text = String(decoding: state.tail.suffix(min(count, Self.bytesMax)), as: UTF8.self)
            return view
        }
    }

    private func flush(_ count: Int, _ state: inout State) {
        guard count > 0 else { return }
        let text: String = Secret.hide(secrets, in: String(decoding: state.pending[..<count], as: UTF8.self))
        state.pending.removeFirst(count)
        state.tail += text.utf8
        state.view.end += text.utf8.count
        if state.tail.count > 2 * Self.bytesMax { state.tail = Array(state.tail.suffix(Self.bytesMax)) }
    }
}
