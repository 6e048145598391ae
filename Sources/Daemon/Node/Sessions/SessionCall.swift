// SPDX-License-Identifier: Apache-2.0
package import Logging
package import Model
package import Raft
package import Replication
internal import Store
internal import Workers

/// Calls that open and control sessions in a node's containers.
package enum SessionCall: NodeCall {
    /// Opens a session into a container there.
    case openSession(SessionSpec)
    case session(UInt64, SessionOrder)

    package struct Answer: SessionAnswer {
        package var session: UInt64?
    }
}

/// The answer to a call that can open a session.
package protocol SessionAnswer: Codable, Sendable {
    var session: UInt64? { get }
}

extension SessionCall {
    package static func register(with calls: NodeCalls, runtime: any Runtime, sessions: ServedSessions) {
        calls.register(Self.self) { [state = calls.state] call, member in
            switch call {
            case .openSession(let spec):
                let task = try await state.read { view in
                    try spec.container.parts.flatMap { try view.task($0.task.pod) }
                }
                let session: any ContainerSession
                do {
                    session = try await Worker.$share.withValue(task?.app.namespace) { try await runtime.open(spec) }
                } catch {
                    throw Problem(classifying: error, absent: .notFound)
                }
                return Answer(session: try await sessions.add(session, for: member))
            case .session(let number, let order):
                try await sessions.carryOut(order, number, for: member)
                return Answer()
            }
        }
    }
}

extension ServedSessions {
    package nonisolated func answer(_ traffic: SessionTraffic, from member: MemberID, log: Logger) async -> [UInt8] {
        do {
            guard let input = traffic.input else {
                return PeerReply.encode(
                    piece: try await page(traffic.session, traffic.sequence, for: member))
            }
            let taken = try await write(input, traffic.session, traffic.sequence, for: member)
            return PeerReply.encode(piece: Array("\(taken)".utf8))
        } catch {
            log.debug("session ended", metadata: ["member": "\(member)", "reason": "\(error)"])
            return PeerReply.encode(piece: nil)
        }
    }

}
