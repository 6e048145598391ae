// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model
public import Raft

extension StateMachine {
    /// Applies entries that an old release wrote but did not apply, with today's rules.
    /// - Returns: the rejections. The old release may have accepted these changes.
    public func applyOldEntries(_ entries: [Entry]) throws -> [Problem] {
        let inputs: [Input] = try entries.map { try Input($0).withSupportedVersion }
        return try apply(inputs).results.compactMap { (result: Applied) -> Problem? in
            guard case .refused(let problem) = result.outcome else { return nil }
            return problem
        }
    }

    /// The daemons of a cluster stop one after the other, so the last ones suspect the first, whose containers still run.
    public func clearSuspicions() throws {
        try database.write { try $0.run("UPDATE nodes SET liveness = 'ready' WHERE liveness = 'suspect'") }
    }
}

extension StateMachine.Input {
    /// The converted state rejects a node of the old version, and would then reject that node's tasks and volumes.
    fileprivate var withSupportedVersion: Self {
        guard case .command(var command) = content else { return self }
        if case .putNode(var node) = command.change {
            node.version = FeatureLevel.previous.release
            command.change = .putNode(node)
        } else if case .admitNode(var admission) = command.change {
            admission.node.version = FeatureLevel.previous.release
            command.change = .admitNode(admission)
        }
        return Self(index: index, term: term, command: command)
    }
}
