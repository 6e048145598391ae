// SPDX-License-Identifier: Apache-2.0

/// The body of a retry and of a trigger: environment variables that differ from one run of a job to the next.
public struct JobParameters: Hashable, Codable, Sendable {
    /// Nil for none.
    public var parameters: [String: String]?

    public init(parameters: [String: String]? = nil) { self.parameters = parameters }
}
