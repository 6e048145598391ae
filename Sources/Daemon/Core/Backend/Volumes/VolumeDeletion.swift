// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
internal import Orchestrator
internal import Store

/// Deletes a volume, and waits until its node has removed the data.
package struct VolumeDeletion: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func deleteVolume(_ key: ObjectKey) async throws -> UInt64 {
        let loss = try await backend.state.read { try $0.volume(key).flatMap($0.loss) }
        let index: UInt64
        do { index = try await backend.write(.deleteVolume(VolumeChange(volume: key))).index } catch let problem
            as Problem
            where problem.code == .volumeInUse
        {
            guard let loss else { throw problem }
            let recovery: Reason = try await backend.state.read {
                try VolumeRecovery.reason(loss, in: $0, now: Clock.now())
            }
            throw Problem(
                .volumeInUse, "\(problem.detail), and \(loss.fault == nil ? "its node is gone" : "its data is lost")",
                advice: recovery.advice)
        }
        if let loss, loss.isNodeDown {
            throw Problem(
                .timeout, "volume `\(key)` will be deleted when node `\(loss.nodeName)` is up again",
                advice: "if the node is permanently gone: \(FixAction(.nodeRemove, [loss.nodeName]))")
        }
        // The name is free again once the data is gone.
        let deadline = ContinuousClock.now + .seconds(30)
        while ContinuousClock.now < deadline {
            if try await backend.state.read({ try $0.volume(key) }) == nil { return index }
            try await Task.sleep(for: .milliseconds(10))
        }
        throw Problem(
            .timeout, "volume `\(key)` is still being deleted: its data could not be removed yet",
            hint: "the node keeps retrying; check its log for the cause")
    }
}
