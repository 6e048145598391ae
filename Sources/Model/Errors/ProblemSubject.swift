// SPDX-License-Identifier: Apache-2.0

// The fields of a problem that programs compare, so that its text can be reworded.
extension Problem {
    /// Narrows down `code`. It is not an enum, so that a cause from a newer program can still be decoded.
    public struct Cause: RawRepresentable, Hashable, Codable, Sendable {
        public let rawValue: String

        public init(rawValue: String) { self.rawValue = rawValue }

        /// The API has no such path, as opposed to no such object.
        public static let unknownPath = Cause(rawValue: "unknown_path")
        /// The tar file is neither an OCI nor a Docker image archive.
        public static let notImageArchive = Cause(rawValue: "not_image_archive")
        /// A canary needs at least two replicas.
        public static let tooFewReplicas = Cause(rawValue: "too_few_replicas")
        /// The request needs the role operator.
        public static let needsOperator = Cause(rawValue: "needs_operator")
        /// The request needs the role admin.
        public static let needsAdmin = Cause(rawValue: "needs_admin")
        /// The node that answers cannot connect to the node that has the object.
        public static let nodeUnreachable = Cause(rawValue: "node_unreachable")
    }

    /// An object that a problem refers to.
    public struct Subject: Hashable, Codable, Sendable {
        /// `app`, `config`, `domain`, `image`, `namespace`, `port`, `secret`, `volume`.
        public var kind: String
        public var name: String
        /// Nil for an object that belongs to the whole cluster.
        public var namespace: String?

        public init(kind: String, name: String, namespace: String? = nil) {
            self.kind = kind
            self.name = name
            self.namespace = namespace
        }

        public init(kind: String, _ key: ObjectKey) { self.init(kind: kind, name: key.name, namespace: key.namespace) }

        public static func namespace(_ name: String) -> Subject {
            Subject(kind: "namespace", name: name, namespace: name)
        }
    }

    public func because(_ cause: Cause) -> Problem {
        var problem = self
        problem.cause = cause
        return problem
    }

    public func about(_ subject: Subject, ownedBy owner: Subject? = nil) -> Problem {
        var problem = self
        problem.subject = subject
        problem.owner = owner
        return problem
    }
}
