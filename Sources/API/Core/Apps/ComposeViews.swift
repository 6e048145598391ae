// SPDX-License-Identifier: Apache-2.0
public import Model

// What a Compose file would become. Names are pinned in api-routes.md.

/// `POST /v1/compose/check`
public struct ComposeCheckRequest: Hashable, Codable, Sendable {
    /// The file, YAML: at most 1 MiB.
    public var text: String
    /// The app's name; nil takes it from the file.
    public var name: String?
    /// The content of its `.env`: at most 1 MiB.
    public var variables: String?

    public init(text: String, name: String? = nil, variables: String? = nil) {
        self.text = text
        self.name = name
        self.variables = variables
    }
}

public struct ComposeCheckView: Hashable, Codable, Sendable {
    public enum Verdict: String, Hashable, Codable, Sendable, CaseIterable {
        /// As its author meant it.
        case honoured
        /// Otherwise than written; the message says how.
        case changed
        /// It cannot be done, and nothing is to be deployed; the message says what can be.
        case refused
        /// It says nothing here.
        case ignored
    }

    public struct Finding: Hashable, Codable, Sendable {
        public var verdict: Verdict
        /// Nil for what concerns the whole file.
        public var service: String?
        public var key: String
        public var message: String
        /// From 1, in `compose.yaml` or `.env`; nil when no line is to blame.
        public var line: Int?
        public var file: String?

        public init(
            _ verdict: Verdict, service: String?, key: String, _ message: String, file: String? = nil, line: Int? = nil
        ) {
            self.verdict = verdict
            self.service = service
            self.key = key
            self.message = message
            self.file = file
            self.line = line
        }
    }

    /// A secret or a config that must be there before the app is.
    public struct GivenFile: Hashable, Codable, Sendable {
        public var kind: FileKind
        public var name: String
        public var data: Secret
        /// Other apps may have it, too: what is there already stays.
        public var isShared: Bool?

        public init(_ kind: FileKind, name: String, data: Secret, isShared: Bool? = nil) {
            self.kind = kind
            self.name = name
            self.data = data
            self.isShared = isShared
        }
    }

    /// Its name; nil when the file cannot be read.
    public var app: String?
    /// For `PUT /v1/apps/{name}`; empty when something is refused.
    public var services: [ServiceSpec]
    public var files: [GivenFile]
    /// The services that only a profile enables. Keep them in a deploy.
    public var leftOut: [String]
    /// For `PUT /v1/apps/{name}`.
    public var volumes: VolumeClaims?
    /// In the order of the file.
    public var findings: [Finding]

    public init(
        app: String? = nil, services: [ServiceSpec] = [], files: [GivenFile] = [], leftOut: [String] = [],
        findings: [Finding]
    ) {
        let isRefused = findings.contains { $0.verdict == .refused }
        self.app = app
        self.services = isRefused ? [] : services
        self.files = isRefused ? [] : files
        self.leftOut = leftOut
        self.findings = findings
    }
}

/// The volumes that a Compose project regards as its own. A service's spec cannot tell them from shared volumes.
public struct VolumeClaims: Hashable, Codable, Sendable {
    /// Volumes whose names are derived from the project's name. The deploy is rejected if another project owns one.
    public var project: [String]?
    /// Those that stand for mounts without a source.
    public var anonymous: [String]?

    public init(project: [String], anonymous: [String] = []) {
        self.project = project
        self.anonymous = anonymous
    }
}
