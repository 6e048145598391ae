// SPDX-License-Identifier: Apache-2.0
public import Model

/// `GET /v1/jobs/{name}/results`: how each copy of a job ended, and what it said with `::result TEXT`.
///
/// Read from the output when somebody asks, and so kept as long as that is.
public struct JobResults: Hashable, Codable, Sendable {
    public struct Copy: Hashable, Codable, Sendable {
        /// From 1 on, as in `HIVEMIND_REPLICA`.
        public var copy: Int
        /// Its last attempt.
        public var task: String
        /// Nil until it has ended.
        public var exitCode: Int?
        /// From its last result line.
        public var result: String?
        /// The line was longer than `bytesMax`.
        public var truncated: Bool

        public init(copy: Int, task: String, exitCode: Int? = nil, result: String? = nil, truncated: Bool = false) {
            self.copy = copy
            self.task = task
            self.exitCode = exitCode
            self.result = result
            self.truncated = truncated
        }
    }

    /// Of one result.
    public static let bytesMax = 4096

    /// Its id.
    public var job: String
    public var state: JobState
    /// The total number.
    public var copies: Int
    /// Those that have begun, by their numbers.
    public var items: [Copy]
    /// Why results may be missing, as a node that does not answer.
    public var notices: [String]

    public init(job: String, state: JobState, copies: Int, items: [Copy], notices: [String] = []) {
        self.job = job
        self.state = state
        self.copies = copies
        self.items = items
        self.notices = notices
    }
}
