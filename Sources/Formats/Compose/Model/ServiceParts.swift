// SPDX-License-Identifier: Apache-2.0

extension Project {
    public struct Variable: Sendable, Equatable {
        public var name: String
        /// Nil removes the variable.
        public var value: String?
    }

    public struct Build: Sendable {
        /// An absolute path, or the address of a repository.
        public var context: String
        /// From the context.
        public var dockerfile: String?
        public var inlineDockerfile: String?
        public var arguments: [Variable]
        public var target: String?
        public var tags: [String]
        public var platforms: [String]
        /// All keys, in the long form.
        public var values: Mapping
    }

    public struct Dependency: Sendable, Equatable {
        public enum Condition: String, Sendable {
            case started = "service_started"
            case healthy = "service_healthy"
            case completed = "service_completed_successfully"
        }

        public var service: String
        public var condition: Condition
        /// Whether this one restarts after the other did.
        public var restarts: Bool
        /// Whether it is an error when the other is left out.
        public var isRequired: Bool
    }

    /// Fields that are nil are the image's.
    public struct HealthCheck: Sendable, Equatable {
        public enum Test: Sendable, Equatable {
            /// For `/bin/sh -c` in the container.
            case shell(String)
            case command([String])
        }

        public var test: Test?
        public var interval: Duration?
        public var timeout: Duration?
        public var startPeriod: Duration?
        public var startInterval: Duration?
        public var retries: Int?
        /// `disable: true`, or a test that begins with `NONE`.
        public var isDisabled: Bool
    }

    public enum Restart: Sendable, Equatable {
        /// Also when nothing is said.
        case no
        case always
        case unlessStopped
        /// Nil tries for ever.
        case onFailure(attemptsMax: Int?)
    }

    public struct Port: Sendable, Equatable {
        public enum Kind: String, Sendable { case tcp, udp, sctp }

        /// Of the container.
        public var target: Int
        /// Of the host: one, or a range of which any free one is taken. Nil is any at all.
        public var published: ClosedRange<Int>?
        /// Nil listens on all.
        public var hostAddress: String?
        public var kind: Kind
        /// `ingress` or `host`.
        public var mode: String
        public var name: String?
        public var place: Place
    }

    public struct NetworkUse: Sendable, Equatable {
        /// The name in the file.
        public var network: String
        public var aliases: [String]
        /// All keys, in the long form.
        public var values: Mapping
    }

    public struct Mount: Sendable {
        public enum Kind: String, Sendable { case bind, volume, tmpfs, image, npipe, cluster }

        public var kind: Kind
        /// An absolute path, the name of a volume in the file, or an image. Nil is a volume without a name.
        public var source: String?
        public var target: String
        public var isReadOnly: Bool
        /// Whether a path that does not exist becomes a directory.
        public var makesSource: Bool
        public var propagation: String?
        /// `enabled`, `disabled`, `writable` or `readonly`: how the mounts below a path are mounted.
        public var recursion: String?
        /// Whether a new volume stays empty, instead of getting what the image has there.
        public var staysEmpty: Bool
        /// Within the volume or image.
        public var subpath: String?
        /// Of a `tmpfs`.
        public var sizeBytes: Int?
        public var place: Place
    }

    /// A config or secret in a container.
    public struct FileUse: Sendable, Equatable {
        /// The name in the file.
        public var source: String
        /// An absolute path.
        public var target: String
        public var user: String?
        public var group: String?
        public var mode: Int
        /// The file states the mode.
        public var hasMode: Bool
    }

    public struct Device: Sendable, Equatable {
        /// A path, or a CDI name.
        public var source: String
        public var target: String
        /// Of `rwm`.
        public var permissions: String
    }

    /// Devices by what they can do.
    public struct DeviceRequest: Sendable, Equatable {
        public var driver: String?
        /// -1 is all; nil when `ids` says which.
        public var count: Int?
        public var ids: [String]
        public var capabilities: [String]
    }

    /// -1 is unlimited.
    public struct Limit: Sendable, Equatable {
        public var soft: Int
        public var hard: Int
    }
}
