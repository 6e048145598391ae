// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Raft
package import Replication
package import Sessions

/// Calls about the model files on a node.
package enum ModelCall: NodeCall {
    /// Opens a session that reads a file of a model in a volume there, from a place on.
    case openWeights(WeightsFile, of: ObjectKey, at: Int64)
    /// Files of models.
    case weights(WeightsCall)

    package struct Answer: SessionAnswer {
        package var session: UInt64?
        package var secret: SecretBytes?
        package var weights: WeightsAnswer?
    }
}

extension ModelCall {
    package static func register(
        with calls: NodeCalls, volumes: any VolumeDriver, desk: WeightsDesk, sessions: ServedSessions
    ) {
        let reading = WeightsReading(node: calls.own, state: calls.state, volumes: volumes, desk: desk)
        let responder = WeightsResponder(own: calls.own, state: calls.state, files: calls.files, desk: desk)
        calls.register(Self.self) { call, member in
            switch call {
            case .openWeights(let file, let key, let offset):
                Answer(session: try await sessions.add(try await reading.open(file, of: key, at: offset), for: member))
            case .weights(let call): try await responder.answer(call, for: member)
            }
        }
    }
}
