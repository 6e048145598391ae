// SPDX-License-Identifier: Apache-2.0

/// The parts of a deploy that the CLI does itself after the release is written. Ctrl-C would skip them.
package protocol DeploySteps: Sendable {
    /// The steps that are still open, as in "run this command again to …"; nil if there are none.
    var pending: String? { get }

    /// Does the steps that need not wait for the end of the rollout.
    /// - Returns: URLs at which the app is reachable now.
    func startEarly() async -> [String]

    /// Reverts `startEarly` after a failed rollout.
    func revert() async

    /// Does the steps that belong before the result is reported.
    /// - Returns: whether the deploy changes anything besides the release.
    func complete() async throws -> Bool
}
