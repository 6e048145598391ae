// SPDX-License-Identifier: Apache-2.0
public import Model

/// The text of a Compose project, which the cluster keeps with a release for the web UI's editor.
///
/// It has what the Compose reader needs. Build contexts, mounted files and the content of secrets are not part of it.
public struct KeptProject: Hashable, Codable, Sendable {
    public struct File: Hashable, Codable, Sendable {
        /// Relative to the project's directory.
        public var path: String
        public var text: Secret

        public init(path: String, text: Secret) { (self.path, self.text) = (path, text) }
    }

    public struct Variable: Hashable, Codable, Sendable {
        public var name: String
        /// Nil if it is hidden in a reply, or removed by an edit.
        public var value: Secret?

        public init(name: String, value: Secret?) { (self.name, self.value) = (name, value) }
    }

    /// The limit for all files and variables together.
    public static let bytesMax: Int = 256 << 10

    /// How it was deployed: `up`, `upload`, `git`, `editor`, or `template NAME`.
    public var origin: String
    /// The absolute path at which it was read.
    public var directory: String = "/"
    /// The Compose files, in the order in which they are merged.
    public var composeFiles: [String] = []
    /// Also those of `include`, `extends` and `env_file`. Empty if the project is too large to keep.
    public var files: [File] = []
    /// The variables that the files use.
    public var variables: [Variable] = []
    public var profiles: [String] = []
    /// Routes in addition to those of the files, as `DOMAIN[=SERVICE[:PORT]]`.
    public var domains: [String] = []
    /// Those of `domains` that a git source has set. Its next commit replaces them, while the others stay.
    public var sourceDomains: [String]?
    /// The `PutAppRequest.mark` of each secret as the project last had it, by name. No reply contains them.
    public var secretMarks: [String: String]?
    /// True if only some of its services were deployed.
    public var partial: Bool?
    /// True if the variables come from a git source, whose values no reply contains.
    public var hidesVariables: Bool?

    public init(origin: String) { self.origin = origin }

    public var isTooLarge: Bool {
        files.reduce(0) { $0 + $1.path.utf8.count + $1.text.text.utf8.count }
            + variables.reduce(0) { $0 + $1.name.utf8.count + ($1.value?.text.utf8.count ?? 0) } > Self.bytesMax
    }
}
