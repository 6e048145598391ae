// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Idioms
package import Logging
package import Model
internal import Orchestrator
package import Raft
package import Store
internal import Synchronization

/// Sends calls to other nodes, and passes theirs to the feature that registered for them.
package final class NodeCalls: Sendable {
    package let own: NodeID
    package let state: StateMachine
    package let files: ClusterFiles
    package let log: Logger
    private let link = Mutex<(any PeerLink)?>(nil)
    private let handlers = Mutex<[any NodeCallHandling]>([])

    package init(own: NodeID, state: StateMachine, files: ClusterFiles, log: Logger) {
        self.own = own
        self.state = state
        self.files = files
        self.log = log
    }

    /// Makes this node answer all calls of one type. A feature registers before the node's services start.
    package func register<Call: NodeCall>(
        _ type: Call.Type, _ answer: @escaping @Sendable (Call, _ caller: MemberID) async throws -> Call.Answer
    ) {
        handlers.withLock { $0.append(NodeCallHandler(answer: answer)) }
    }

    package func connect(_ link: any PeerLink) { self.link.withLock { $0 = link } }

    /// Called when the node stops: the link and the handlers hold references to this object.
    package func disconnect() {
        link.withLock { $0 = nil }
        handlers.withLock { $0 = [] }
    }

    /// Nothing waits for a node that is known to be down. It still gets a moment, because it may just have returned.
    private static func limited(_ deadline: Duration, for node: NodeRow) -> Duration {
        node.liveness == .down ? min(deadline, .milliseconds(500)) : deadline
    }

    /// - Parameter isLong: it goes where nothing else waits behind it.
    /// - Returns: an answer without a problem.
    /// - Throws: `PeerError` when it does not come, `Problem` of the other node.
    @discardableResult
    package func ask<Call: NodeCall>(
        _ call: Call, of node: NodeRow, deadline: Duration, isLong: Bool = false
    ) async throws -> Call.Answer {
        guard let link = link.withLock({ $0 }) else {
            throw PeerError(.unknownPeer, "this node is not connected to any other node")
        }
        let deadline: Duration = Self.limited(deadline, for: node)
        let request = PeerRequest.node(Array(try JSON.encode(call))).encoded()
        let bytes =
            isLong
            ? try await link.fetch(request, from: node.member, deadline: deadline)
            : try await link.forward(request, to: node.member, deadline: deadline)
        let reply: NodeReply<Call.Answer>
        do { reply = try JSON.decode(NodeReply.self, from: Data(bytes)) } catch {
            throw Problem(
                .internal, "cannot read the response from node `\(node.name)`: \(error)",
                hint: "check that all nodes run the same version")
        }
        return try reply.result.get()
    }

    /// - Returns: nil when the other node has no such blob.
    /// - Throws: `PeerError`; `Problem` when it gives nothing now.
    package func fetch(_ request: BlobRequest, from node: NodeRow, deadline: Duration) async throws -> [UInt8]? {
        guard let link = link.withLock({ $0 }) else {
            throw PeerError(.unknownPeer, "this node is not connected to any other node")
        }
        let deadline: Duration = Self.limited(deadline, for: node)
        let answer = try await link.fetch(PeerRequest.blob(request).encoded(), from: node.member, deadline: deadline)
        switch PeerReply.piece(answer) {
        case .bytes(let bytes): return bytes
        case .absent: return nil
        case nil: throw Problem(.busy, "node `\(node.name)` cannot serve image layers right now")
        }
    }

    /// Bytes into or out of a session there.
    /// - Throws: `PeerError`; `Problem` when it is no more.
    package func exchange(_ traffic: SessionTraffic, with node: NodeRow, deadline: Duration) async throws -> [UInt8] {
        guard let link = link.withLock({ $0 }) else {
            throw PeerError(.unknownPeer, "this node is not connected to any other node")
        }
        let answer = try await link.fetch(
            PeerRequest.session(traffic).encoded(), from: node.member, deadline: deadline)
        switch PeerReply.piece(answer) {
        case .bytes(let bytes): return bytes
        case .absent:
            throw Problem(
                .notFound,
                "the stream from node `\(node.name)` has ended: its daemon has restarted, or was unreachable",
                hint: "run the command again")
        case nil: throw PeerError(.protocolFault, "cannot read the session response from node `\(node.name)`")
        }
    }

    /// - Returns: the call's answer or a problem, as JSON.
    package func answer(_ body: [UInt8], from member: MemberID) async -> [UInt8] {
        let problem: Problem
        do {
            let call = try ReceivedCall.decode(body, for: try registeredHandlers())
            return Array(try await call.answer(member))
        } catch let refusal as Problem {
            problem = refusal
        } catch {
            log.log(
                level: error is CancellationError ? .debug : .warning, "cannot handle a request from another node",
                metadata: ["member": "\(member)", "error": "\(error)"])
            problem = Problem(classifying: error)
        }
        return (try? JSON.encode(["problem": problem])).map { Array($0) } ?? []
    }

    private func registeredHandlers() throws(Problem) -> [any NodeCallHandling] {
        let all = handlers.withLock { $0 }
        guard !all.isEmpty else {
            throw Problem(.busy, "this node is starting or stopping", hint: "try again in a moment")
        }
        return all
    }

    /// Answers a call of this node to itself, without encoding it.
    private func carryOut<Call: NodeCall>(_ call: Call, for member: MemberID) async throws -> Call.Answer {
        for case let handler as NodeCallHandler<Call> in try registeredHandlers() {
            // A call from another node brings no authority, and this one must behave the same.
            return try await Authority.withhold { try await handler.answer(call, member) }
        }
        throw Problem(.internal, "this node has no handler for \(Call.self)")
    }

    /// Asks every node the same at the same time, this one among them.
    package func askAll<Call: NodeCall>(
        _ call: Call, deadline: Duration
    ) async throws -> [(node: NodeRow, answer: Result<Call.Answer, any Error>)] {
        await answers(to: call, of: try await state.read { try $0.nodes() }, deadline: deadline)
    }

    /// Asks one node, which may be this one.
    package func ask<Call: NodeCall>(_ call: Call, ofAny node: NodeRow, deadline: Duration) async throws -> Call.Answer
    {
        node.id == own
            ? try await carryOut(call, for: node.member) : try await ask(call, of: node, deadline: deadline)
    }

    /// Asks all other nodes at the same time. Nodes that are down fail immediately.
    /// - Parameter chosen: only these; nil for all.
    package func askOthers<Call: NodeCall>(
        _ call: Call, among chosen: Set<NodeID>? = nil, deadline: Duration
    ) async throws -> [(node: NodeRow, answer: Result<Call.Answer, any Error>)] {
        let nodes: [NodeRow] = try await state.read { try $0.nodes() }
        let others: [NodeRow] = nodes.filter { $0.id != own && chosen?.contains($0.id) ?? true }
        let failure: Result<Call.Answer, any Error> = .failure(PeerError(.notConnected, "the node is down"))
        return await answers(to: call, of: others.filter { $0.liveness != .down }, deadline: deadline)
            + others.filter { $0.liveness == .down }.map { ($0, failure) }
    }

    /// Asks the given nodes at the same time, also those that are down.
    package func answers<Call: NodeCall>(
        to call: Call, of nodes: [NodeRow], deadline: Duration
    ) async -> [(node: NodeRow, answer: Result<Call.Answer, any Error>)] {
        let answers: [Result<Call.Answer, any Error>] = await nodes.concurrentMap { [self] node in
            do {
                let answer =
                    node.id == own
                    ? try await carryOut(call, for: node.member)
                    : try await ask(call, of: node, deadline: deadline)
                return .success(answer)
            } catch { return .failure(error) }
        }
        return zip(nodes, answers).map { (node: $0, answer: $1) }
    }

}
