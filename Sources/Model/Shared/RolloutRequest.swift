// SPDX-License-Identifier: Apache-2.0

/// `POST /v1/apps/{name}/rollout`
public struct RolloutRequest: Hashable, Codable, Sendable {
    public enum Step: String, Codable, Sendable, CaseIterable {
        /// Rest where it is.
        case pause
        case resume
        /// A canary goes on with all replicas.
        case promote
        /// Back to the release before.
        case abort
    }

    public var step: Step

    public init(_ step: Step) { self.step = step }
}

/// `POST /v1/apps/{name}/stop?service=NAME` and its like.
public enum ServiceAction: String, Hashable, Codable, Sendable, CaseIterable { case stop, start, restart }
