// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import Replication
internal import Store
internal import Synchronization

enum BuildLogCall: NodeCall {
    case buildLog(ObjectKey, id: String?, after: Int)

    struct Answer: Codable, Sendable { var log: BuildLogView? }
}

/// The output of the builds of one deploy. It stays in the memory of the node that builds, so that clients can follow it.
final class BuildLog: Sendable {
    private struct State {
        var view: BuildLogView
        var tail: [UInt8] = []
    }

    private struct Input {
        /// Nil after the end, because the node keeps the log for long.
        var secrets: SecretIndex?
        /// A secret may arrive in two pieces, so a line is held back until it is whole.
        var pending: [UInt8] = []
    }

    static let bytesMax: Int = 256 << 10
    private static let logsMax: Int = 64
    /// Oldest first. The simulator runs several nodes in one process.
    private static let kept: Mutex<[(node: NodeID, app: ObjectKey, log: BuildLog)]> = Mutex([])

    /// Readers do not take this lock, so they never wait for the search for secrets.
    private let input: Mutex<Input>
    private let state: Mutex<State>

    init(id: String, hiding secrets: [Secret]) {
        var index: SecretIndex = SecretIndex()
        for secret in secrets where !index.isFull {
            for line in secret.text.split(whereSeparator: \.isNewline) {
                // Walking backwards over characters takes quadratic time in a run of flag emojis.
                let scalars: [Unicode.Scalar] = Array(line.unicodeScalars)
                let end: Int = (scalars.lastIndex { !$0.properties.isWhitespace } ?? -1) + 1
                index.add(Secret(String(String.UnicodeScalarView(scalars[..<end]))))
            }
        }
        input = Mutex(Input(secrets: index))
        state = Mutex(State(view: BuildLogView(id: id, startedAt: Clock.now())))
    }

    /// Replaces the app's previous log on this node. Beyond the limit, the namespace with the most loses its oldest.
    static func begin(for app: ObjectKey, on backend: NodeBackend, hiding secrets: [Secret]) -> BuildLog {
        let node: NodeID = backend.calls.own
        let log: BuildLog = BuildLog(id: "\(node.raw).\(newID())", hiding: secrets)
        kept.withLock { logs in
            logs.removeAll { $0.node == node && $0.app == app }
            logs.append((node: node, app: app, log: log))
            guard logs.count > logsMax else { return }
            var counts: [String: Int] = [:]
            for entry in logs { counts[entry.app.namespace, default: 0] += 1 }
            let most: Int? = counts.values.max()
            if let index = logs.firstIndex(where: { counts[$0.app.namespace] == most }) { logs.remove(at: index) }
        }
        return log
    }

    static func latest(of app: ObjectKey, on backend: NodeBackend) -> BuildLog? {
        kept.withLock { $0.last { $0.node == backend.calls.own && $0.app == app }?.log }
    }

    /// - Parameter id: of a log that the client has read before. Only its node is asked then.
    static func find(_ app: ObjectKey, id: String?, after: Int, _ backend: NodeBackend) async throws -> BuildLogView {
        let nodes: [NodeRow] = try await backend.nodeRows().filter { node in
            id.map { $0.hasPrefix("\(node.id.raw).") } ?? (node.liveness == .ready || node.id == backend.calls.own)
        }
        let answers = await backend.calls.answers(
            to: BuildLogCall.buildLog(app, id: id, after: after), of: nodes, deadline: .seconds(2))
        let logs: [BuildLogView] = answers.compactMap { (try? $0.answer.get())?.log }
        guard let log: BuildLogView = logs.max(by: { $0.startedAt < $1.startedAt }) else {
            throw Problem(
                .notFound, "no node has a build log of app `\(app)`",
                hint: "a node keeps the logs of its last \(logsMax) builds until its daemon restarts")
        }
        return log
    }

    func append(_ text: String) {
        let bytes: [UInt8] = Array(text.utf8)
        input.withLock { input in
            let held: Int = input.pending.count
            input.pending += bytes
            let end: Int? = bytes.lastIndex(of: UInt8(ascii: "\n")).map { held + $0 + 1 }
            flush(end ?? (input.pending.count > Self.bytesMax ? input.pending.count : 0), &input)
        }
    }

    func end(_ result: BuildLogView.State) {
        input.withLock { input in
            flush(input.pending.count, &input)
            input = Input(secrets: nil)
        }
        state.withLock { $0.view.state = result }
    }

    /// - Parameter id: the log to which `after` refers. Another log is returned from its start.
    func view(after: Int, of id: String?) -> BuildLogView {
        state.withLock { state in
            var view: BuildLogView = state.view
            let count: Int = id == view.id ? view.end - min(max(0, after), view.end) : view.end
            view.text = String(utf8: state.tail.suffix(min(count, Self.bytesMax)))
            return view
        }
    }

    private func flush(_ count: Int, _ input: inout Input) {
        guard count > 0, let secrets = input.secrets else { return }
        let text: String = secrets.hide(in: String(utf8: input.pending[..<count]))
        input.pending.removeFirst(count)
        state.withLock { state in
            state.tail += text.utf8
            state.view.end += text.utf8.count
            if state.tail.count > 2 * Self.bytesMax { state.tail = Array(state.tail.suffix(Self.bytesMax)) }
        }
    }
}
