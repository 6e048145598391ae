// SPDX-License-Identifier: Apache-2.0

/// Machine-readable why-not: why a task does not run, why a deploy failed, why a request was refused.
///
/// `code` is for programs and comes from a closed list; `message` names the object and what failed; `hint` says what
/// to do next.
public struct Reason: Hashable, Codable, Sendable, CustomStringConvertible, Advising {
    public enum Code: String, Codable, Sendable, CaseIterable {
        // Images
        case imageNotFound = "image_not_found"
        case imageInvalid = "image_invalid"
        /// The image is not built for this platform.
        case platformUnavailable = "platform_unavailable"
        case registryUnreachable = "registry_unreachable"
        case registryDenied = "registry_denied"
        /// Content does not match its digest, or a tag differs from the image that a node imported under it.
        case digestMismatch = "digest_mismatch"
        // Containers
        case commandNotFound = "command_not_found"
        case commandNotExecutable = "command_not_executable"
        case userNotFound = "user_not_found"
        case startFailed = "start_failed"
        case exited = "exited"
        /// By a signal.
        case killed = "killed"
        case outOfMemory = "out_of_memory"
        /// The container keeps exiting soon after it starts.
        case crashLoop = "crash_loop"
        case stopped = "stopped"
        case replaced = "replaced"
        /// The task exited with code 0.
        case completed = "completed"
        case paused = "paused"
        // Placement and networking
        case addressExhausted = "address_exhausted"
        /// A program on the node listens on the port.
        case portInUse = "port_in_use"
        case networkFailed = "network_failed"
        /// A DNS lookup failed for a name that may mean a service.
        case nameNotFound = "name_not_found"
        /// A node's clock differs from the leader's.
        case clockApart = "clock_apart"
        /// No node can run the task.
        case noNode = "no_node"
        /// The node was removed from the cluster.
        case nodeLost = "node_lost"
        case nodeDown = "node_down"
        case nodeCordoned = "node_cordoned"
        case nodeDrained = "node_drained"
        /// The volume is on another node.
        case volumeElsewhere = "volume_elsewhere"
        case constraintUnmet = "constraint_unmet"
        case nodeTainted = "node_tainted"
        case replicasPerNode = "replicas_per_node"
        /// Too little is unreserved, as for memory and devices below.
        case cpuShort = "cpu_short"
        case memoryShort = "memory_short"
        case deviceShort = "device_short"
        case deviceGone = "device_gone"
        /// The job in `subject` has borrowed the device.
        case deviceLent = "device_lent"
        // Volumes
        case volumeFailed = "volume_failed"
        /// The node checks again after 30 s, then with backoff.
        case mountSourceMissing = "mount_source_missing"
        // Secrets and configs
        /// No node can decrypt the secret at present.
        case secretUnavailable = "secret_unavailable"
        /// The value is not valid in an environment variable.
        case secretUnfit = "secret_unfit"
        // Runtime and rollout
        case runtimeUnavailable = "runtime_unavailable"
        case deadlineExceeded = "deadline_exceeded"
        case noSpace = "no_space"
        case rolledBack = "rolled_back"
        /// Another step must finish first.
        case waiting = "waiting"
        case `internal` = "internal"

        /// Trying the same again cannot help: a deploy that meets it ends at once.
        public var isFinal: Bool {
            switch self {
            case .imageNotFound, .imageInvalid, .platformUnavailable, .registryDenied, .digestMismatch,
                .commandNotFound, .commandNotExecutable, .userNotFound, .mountSourceMissing, .secretUnfit:
                true
            default: false
            }
        }
    }

    public var code: Code
    public var message: String
    public var hint: String?
    /// The commands in `hint`, as data.
    public var actions: [FixAction]?
    /// Narrows down `code`. Prefer a new cause to a new code, which released clients cannot decode.
    public var cause: Problem.Cause?
    /// The name of the object that `cause` refers to.
    public var subject: String?

    public init(
        _ code: Code, _ message: String, hint: String? = nil, cause: Problem.Cause? = nil, subject: String? = nil
    ) {
        self.code = code
        self.message = message
        self.hint = hint
        self.cause = cause
        self.subject = subject
    }

    public init(_ code: Code, _ message: String, advice: Hint?, cause: Problem.Cause? = nil, subject: String? = nil) {
        self.init(code, message, cause: cause, subject: subject)
        self.advice = advice
    }

    public var description: String { hint.map { "\(message)\nhint: \($0)" } ?? message }
}

/// An error of an effect room that can be shown to a person and kept as data.
public protocol ReasonError: Error, CustomStringConvertible {
    var reason: Reason { get }
    /// Canonical name of a registry that refused whoever is not logged in; nil for any other fault.
    var registryWithoutLogin: String? { get }
    /// A registry whose host no name server knows: most often it is mistyped.
    var isHostUnknown: Bool { get }
    /// The `cause` of the problem that the API reports for this error.
    var problemCause: Problem.Cause? { get }
}

extension ReasonError {
    public var registryWithoutLogin: String? { nil }
    public var isHostUnknown: Bool { false }
    public var problemCause: Problem.Cause? { nil }
    public var description: String { reason.description }
}

/// Turns whatever an effect threw into a Reason; an error no room classified becomes `internal` with its text.
public func reason(for error: any Error) -> Reason {
    if let error = error as? any ReasonError { return error.reason }
    return Reason(.internal, "unexpected error: \(error)")
}
