// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import HTTPAPI
internal import Model
package import Store

extension NodeBackend {
    /// Tries a change on this node's own state, once that is current. Nothing goes to the log or to another node.
    /// - Throws: `Problem`, as the write would.
    package func tried(_ change: Change, _ run: DryRun) async throws -> DryRun.Ended {
        if let problem = try await core.refusalForSpace(of: change) { throw problem }
        if change.level > .previous { try await core.require(change.level) }
        try await catchUp()
        let result: Result<[DryRunView.Item], any Error> = await CPUShare.value { [state = state] in
            Result { try state.dryRun(change, without: run.gone, now: Clock.now()) }
        }
        return DryRun.Ended(changes: try result.get())
    }
}
