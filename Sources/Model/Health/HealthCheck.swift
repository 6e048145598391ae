// SPDX-License-Identifier: Apache-2.0

/// How a node finds out whether a container is well. In JSON one of `command`, `http`, `tcp`, `grpc` and `disabled`, then the times:
/// `{"http": {"path": "/healthz", "port": 8080}, "interval": "10s", "timeout": "5s", "retries": 3, "start_period": "1m"}`.
public struct HealthCheck: Hashable, Sendable {
    public enum Probe: Hashable, Sendable {
        /// Runs in the container, with its user, directory and variables; well with exit code 0.
        case command([String])
        /// GET at the container's address; well with a status from 200 to 399. No port means its first one.
        /// With `https` the certificate is not verified.
        case http(path: String, port: UInt16?, https: Bool = false, headers: [Header] = [])
        /// Well when a connection is taken.
        case tcp(port: UInt16?)
        /// Nobody asks, whatever the image says.
        case disabled
        /// `grpc.health.v1.Health/Check` without TLS; passes with `SERVING`. An empty service means the whole server.
        case grpc(port: UInt16, service: String)

        /// The TCP port that it names.
        public var port: UInt16? {
            switch self {
            case .http(_, let port, _, _), .tcp(let port): port
            case .grpc(let port, _): port
            case .command, .disabled: nil
            }
        }
    }

    public struct Header: Hashable, Codable, Sendable {
        public var name: String
        public var value: String

        public init(name: String, value: String) {
            self.name = name
            self.value = value
        }
    }

    public var probe: Probe
    /// From the end of one probe to the next.
    public var intervalMilliseconds: Int64
    /// A probe that takes longer has failed.
    public var timeoutMilliseconds: Int64
    /// So many failures in a row replace a container that was well before.
    public var retries: Int
    /// A new release fails when one of its tasks is not well after this, `retries` intervals and one `timeout`.
    public var startPeriodMilliseconds: Int64
    /// Nil when this one check decides about both traffic and restarts.
    public var separate: SeparateProbes?

    /// Whether any probe runs.
    public var isActive: Bool { probe != .disabled || separate != nil }

    /// After its start, for a container that has never been well. The last probe may take its time: on a busy machine, and
    /// for a checker that is slow itself, the first pass is known so much later.
    public var patienceMilliseconds: Int64 {
        guard let separate else {
            return startPeriodMilliseconds + Int64(retries) * intervalMilliseconds + timeoutMilliseconds
        }
        let start = max(
            startPeriodMilliseconds, separate.initialDelayMilliseconds, separate.startup?.patienceMilliseconds ?? 0,
            separate.liveness?.patienceMilliseconds ?? 0)
        return start + Int64(max(retries, separate.successes)) * intervalMilliseconds + timeoutMilliseconds
    }

    /// Where nobody said anything of times; with an interval or retries given it is 0, as in Docker.
    public static let startPeriodStandard: Int64 = 60_000

    /// How the reason begins of a task that runs and has never been well.
    public static let unansweredText = "its health check has not passed yet"

    public init(
        _ probe: Probe, intervalMilliseconds: Int64 = 10_000, timeoutMilliseconds: Int64 = 5_000, retries: Int = 3,
        startPeriodMilliseconds: Int64 = startPeriodStandard, separate: SeparateProbes? = nil
    ) {
        self.probe = probe
        self.intervalMilliseconds = intervalMilliseconds
        self.timeoutMilliseconds = timeoutMilliseconds
        self.retries = retries
        self.startPeriodMilliseconds = startPeriodMilliseconds
        self.separate = separate
    }
}

/// What is known of whether a task answers.
public enum TaskHealth: String, Hashable, Codable, Sendable, CaseIterable {
    /// It runs and has not answered yet.
    case starting
    /// Its last check passed.
    case healthy
    /// It was well before; its last check failed, or nothing listens at its ports any more.
    case unhealthy
    /// There is no check: it answers, or does not run.
    case none
}

/// Something that went wrong with a container of a task, kept after the task runs again.
public struct TaskIncident: Hashable, Codable, Sendable {
    public var at: Timestamp
    /// Nil if the container kept running.
    public var exitCode: Int?
    public var reason: Reason

    public init(at: Timestamp, exitCode: Int?, reason: Reason) {
        self.at = at
        self.exitCode = exitCode
        self.reason = reason
    }
}

/// What makes a container ready for traffic, settled when it is made: by its service, else by its image.
public enum Readiness: Hashable, Codable, Sendable {
    /// That it runs: it has no ports.
    case running
    case listening(Listening)
    case healthy(HealthCheck)
}

/// Ports at which something must listen before a container gets traffic.
public struct Listening: Hashable, Codable, Sendable {
    public struct Port: Hashable, Codable, Sendable, CustomStringConvertible {
        public var number: UInt16
        public var `protocol`: PortProtocol

        public init(_ number: UInt16, _ protocol: PortProtocol = .tcp) {
            self.number = number
            self.protocol = `protocol`
        }

        public var description: String { "\(number)/\(`protocol`.rawValue)" }
    }

    public var ports: [Port]
    /// After so long it gets traffic all the same: its image only says that it may listen there. Nil for what people asked for.
    public var patienceMilliseconds: Int64?

    public init(_ ports: [Port], patienceMilliseconds: Int64? = nil) {
        self.ports = ports
        self.patienceMilliseconds = patienceMilliseconds
    }
}

/// One question to a container.
public struct ProbeRequest: Hashable, Sendable {
    public enum Question: Hashable, Sendable {
        /// Answered as soon as something listens at every port, or at the end of the time.
        case listening([Listening.Port])
        case check(HealthCheck.Probe)
        /// Answered as soon as everybody who asked its servers something has the answer, or at the end of the time.
        case idle
    }

    public var container: ContainerID
    public var pid: Int32
    public var address: IPv4Address
    public var question: Question
    public var timeoutMilliseconds: Int64
    /// The check counts against this namespace's share of the node.
    public var namespace: String

    public init(
        container: ContainerID, pid: Int32, address: IPv4Address, question: Question, timeoutMilliseconds: Int64,
        namespace: String = ""
    ) {
        self.namespace = namespace
        self.container = container
        self.pid = pid
        self.address = address
        self.question = question
        self.timeoutMilliseconds = timeoutMilliseconds
    }
}

public struct ProbeResult: Hashable, Sendable {
    public enum Outcome: Hashable, Sendable {
        case passed
        /// Something listens at some of the ports.
        case partly
        /// Something listens, and at none of the ports.
        case elsewhere
        case failed
        /// Nobody could look: it says nothing of what answered before.
        case unknown
    }

    /// How a check failed. The raw value is the `subject` of the task's reason.
    public enum Fault: String, Hashable, Sendable {
        case cannotRun = "cannot_run"
        case noConnection = "no_connection"
        case timeout
        case unauthorized = "status_401"
        case forbidden = "status_403"
        case notFound = "status_404"
        case other

        public init(httpStatus: Int) { self = Fault(rawValue: "status_\(httpStatus)") ?? .other }
    }

    public var outcome: Outcome
    public var fault: Fault
    /// What a person should know of it: the end of a command's output, the ports that are missing. At most 500 characters.
    public var detail: String
    /// What helps, where that is known.
    public var hint: String?

    public init(_ outcome: Outcome, _ detail: String = "", hint: String? = nil, fault: Fault = .other) {
        self.outcome = outcome
        self.fault = fault
        self.hint = hint
        self.detail = detail.count > 500 ? "…" + detail.suffix(500) : detail
    }
}
