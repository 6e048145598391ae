// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import DaemonSupport
package import Model
internal import Raft
package import Replication
internal import Secrets
internal import Store

/// Calls about log targets.
package enum LogTargetCall: NodeCall {
    /// Address and headers of a log target, from a node that holds the cluster's key.
    case logTargetSettings(String)
    /// How far it is with sending its lines.
    case logProgress
    /// Sends a line to a log target.
    case tryLogTarget(String)

    package struct Answer: Codable, Sendable {
        package var secret: SecretBytes?
        /// By the target's name.
        package var logProgress: [String: LogTargetProgress]?
        package var logTrial: LogTargetTrial?
    }
}

extension LogTargetCall {
    package static func register(with calls: NodeCalls, desk: LogTargetDesk) {
        calls.register(Self.self) { [files = calls.files] call, member in
            switch call {
            case .logTargetSettings(let name): Answer(secret: try await settings(name, for: member, desk.state, files))
            case .logProgress: Answer(logProgress: desk.progress.all(now: Clock.now()))
            case .tryLogTarget(let name): Answer(logTrial: try await desk.greet(name))
            }
        }
    }

    private static func settings(_ name: String, for member: MemberID, _ state: StateMachine, _ files: ClusterFiles)
        async throws -> SecretBytes
    {
        let rows = try await state.read { view in
            try view.requireMember(member)
            return try view.logTargets()
        }
        guard let row = rows.first(where: { $0.name == name }) else {
            throw Problem(.notFound, "no log target \(Validation.shown(name))")
        }
        return try LogTargetDesk.open(row, files)
    }

}
