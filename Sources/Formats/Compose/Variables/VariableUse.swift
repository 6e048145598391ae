// SPDX-License-Identifier: Apache-2.0

/// A variable that the files of a project refer to.
public struct VariableUse: Sendable, Equatable {
    public var name: String
    /// The text after `:-`, as it is written.
    public var fallback: String?
    /// The text after `:?`; nil if the variable is optional.
    public var requirement: String?
    public var isSet: Bool

    static let countMax: Int = 1_000
}

extension [VariableUse] {
    /// Keeps one entry for each name, in the order of the files.
    mutating func add(_ use: VariableUse) {
        guard let index: Int = firstIndex(where: { $0.name == use.name }) else {
            if count < VariableUse.countMax { append(use) }
            return
        }
        self[index].fallback = self[index].fallback ?? use.fallback
        self[index].requirement = self[index].requirement ?? use.requirement
    }
}

extension Project {
    /// The sources from which the project was read.
    public struct Origin: Sendable {
        /// Absolute paths, or `-`.
        public var composeFiles: [String] = []
        /// The files that were read for variables, such as `.env`.
        public var variableFiles: [String] = []
        public var profiles: [String] = []
        /// The name of `--environment`, and its Compose file.
        public var environment: String?
        public var environmentFile: String?
        public var uses: [VariableUse] = []
        public var blanks: [BlankUse] = []
        /// The values of the shell and of `variableFiles`.
        public var values: [String: String] = [:]
    }
}
