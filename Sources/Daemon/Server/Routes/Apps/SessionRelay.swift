// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
package import Model
internal import Replication
package import Sessions
internal import Store

/// Finds an open session on whichever node has it. A session takes several requests, and DNS may send each one for
/// `hivemind.DOMAIN` to another node. The id of such a session therefore ends with the id of its node.
package struct SessionRelay: Sendable {
    fileprivate enum Call: NodeCall {
        case relayOutput(id: String, owner: String)
        case relayInput(id: String, owner: String, bytes: SecretBytes)
        case relayOrder(id: String, owner: String, SessionOrder)

        struct Answer: SessionAnswer {
            var session: UInt64?
            var taken: Int?
        }
    }

    private let backend: NodeBackend
    private let sessions: OpenSessions

    package init(_ backend: NodeBackend, sessions: OpenSessions) {
        self.backend = backend
        self.sessions = sessions
    }

    package func add(_ session: any ContainerSession, for request: APIRequest) async throws -> String {
        try await sessions.add(
            session, of: request.caller, suffix: request.isProxied ? ".\(backend.identity.id.raw)" : "")
    }

    /// Opens a session on a volume, and replies with its ID. With `stops`, the volume's users pause until it ends.
    func openVolume(
        _ key: ObjectKey, stops: Bool, toOverwrite: Bool = false, for request: APIRequest,
        _ open: () async throws -> VolumePauses.Opened
    ) async throws -> JSONReply<SessionView> {
        let (session, node) = try await VolumePauses(backend).pausingUsers(
            of: key, if: stops, toOverwrite: toOverwrite, for: request.caller, open)
        let id = try await add(session, for: request)
        return try .json(SessionView(id: id, task: nil, node: node), .created)
    }

    /// For input, a new size and signals.
    func find(_ request: APIRequest) async throws -> any ContainerSession {
        let (id, owner): (String, String) = (request.names["id"] ?? "", request.caller.identity)
        guard let node = try await otherNode(of: id) else { return try await sessions.find(id, owner) }
        return RelayedInput(id: id, owner: owner, node: node, calls: backend.calls)
    }

    /// For the one reader of the output. Closing the result ends the session.
    func begin(_ request: APIRequest) async throws -> any ContainerSession {
        let (id, owner): (String, String) = (request.names["id"] ?? "", request.caller.identity)
        guard let node = try await otherNode(of: id) else { return try await begin(id, owner) }
        return try await RemoteSession.open(
            Call.relayOutput(id: id, owner: owner), on: node, of: "the session", backend.calls)
    }

    package func register(served: ServedSessions) {
        backend.calls.register(Call.self) { call, member in
            switch call {
            case .relayOutput(let id, let owner):
                return Call.Answer(session: try await served.add(try await begin(id, owner), for: member))
            case .relayInput(let id, let owner, let bytes):
                let session: any ContainerSession = try await sessions.find(id, owner)
                return Call.Answer(taken: try await session.write(bytes.bytes, within: ServedSessions.patience))
            case .relayOrder(let id, let owner, let order):
                let session: any ContainerSession = try await sessions.find(id, owner)
                switch order {
                case .endInput: try await session.endInput()
                case .resize(let size): try await session.resize(size)
                case .signal(let signal): try await session.signal(signal)
                case .stay, .close: break
                }
                return Call.Answer()
            }
        }
    }

    private func begin(_ id: String, _ owner: String) async throws -> any ContainerSession {
        ReadSession(base: try await sessions.begin(id, owner), id: id, sessions: sessions)
    }

    private func otherNode(of id: String) async throws -> NodeRow? {
        guard let dot = id.firstIndex(of: ".") else { return nil }
        let node: NodeID = NodeID(String(id[id.index(after: dot)...]))
        return node == backend.identity.id ? nil : try await backend.state.read { try $0.node(node) }
    }
}

/// An open session as its reader has it: closing it also frees its place in `OpenSessions`.
private struct ReadSession: WrappingSession {
    let base: any ContainerSession
    let id: String
    let sessions: OpenSessions

    func read() async throws -> SessionOutput? { try await base.read() }
    func close() async { await sessions.close(id) }
}

/// The input side of a session that another node has opened.
private struct RelayedInput: ContainerSession {
    /// Keeps a call well below the size of a message between nodes. The client sends the rest again.
    private static let bytesMax: Int = 256 << 10
    private static let deadline: Duration = .seconds(20)

    let id: String
    let owner: String
    let node: NodeRow
    let calls: NodeCalls

    func write(_ bytes: [UInt8], within limit: Duration) async throws -> Int {
        let part: SecretBytes = SecretBytes(Array(bytes.prefix(Self.bytesMax)))
        let call: SessionRelay.Call = .relayInput(id: id, owner: owner, bytes: part)
        return try await calls.ask(call, of: node, deadline: Self.deadline).taken ?? 0
    }

    func endInput() async throws { try await send(.endInput) }
    func resize(_ size: TerminalSize) async throws { try await send(.resize(size)) }
    func signal(_ signal: String) async throws { try await send(.signal(signal)) }
    /// The output has its own reader, who also ends the session.
    func read() async throws -> SessionOutput? { nil }
    func close() async {}

    private func send(_ order: SessionOrder) async throws {
        _ = try await calls.ask(
            SessionRelay.Call.relayOrder(id: id, owner: owner, order), of: node, deadline: Self.deadline)
    }
}
