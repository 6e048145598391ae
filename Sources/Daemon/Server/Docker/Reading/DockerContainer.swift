// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Model
internal import Synchronization

/// A container as Docker's clients see it. Lists, `inspect` and events are rendered from this value.
package struct DockerContainer: Sendable {
    package enum State: String, Sendable, CaseIterable {
        case created, running, paused, restarting, removing, exited, dead
    }

    package struct Network: Hashable, Sendable {
        package var name: String
        package var id: String
        package var aliases: [String]
        /// The endpoint settings that the client sent.
        package var settings: JSONValue?
    }

    /// The constant part of its list entry as JSON, by whether it is redacted.
    final class Summaries: Sendable { let texts: Mutex<[Bool: String]> = Mutex([:]) }

    /// 64 hexadecimal digits.
    package var id: String
    /// Without the leading slash.
    package var name: String
    package var app: ObjectKey
    package var node: NodeID
    package var spec: ServiceSpec
    /// The labels and environment variables that it has beyond `spec`. All replicas share those of the spec in memory.
    var ownLabels: [String: String] = [:]
    var ownVariables: [String: String] = [:]
    package var createdAt: Timestamp
    /// The current or last task; nil if there is none yet.
    package var task: TaskID?
    package var state: State = .created
    package var health: TaskHealth = .none
    package var startedAt: Timestamp?
    package var finishedAt: Timestamp?
    package var pid: Int32?
    package var exitCode: Int = 0
    package var restarts: Int = 0
    package var isOutOfMemory: Bool = false
    package var error: String = ""
    package var isTerminal: Bool
    package var address: IPv4Address?
    /// The address at which it reaches its node.
    var gateway: IPv4Address?
    package var networks: [Network] = []
    package var ports: [PortSpec]
    /// It was asked to stop, so a `stop` event follows its `die`.
    package var isStopping: Bool = false
    /// It still runs, but proxies must stop using it. Lists show it only for the filter `status=removing`.
    package var isDraining: Bool = false
    /// Members that replace those of `inspect`. The members of an object, such as `Config`, are replaced one by one.
    package var overrides: [String: JSONValue] = [:]
    /// The number of its current or last run.
    var attempt: Int?
    /// Copies share it, so it lasts until the container is derived from the state again.
    let summaries: Summaries = Summaries()

    package init(id: String, name: String, app: ObjectKey, node: NodeID, spec: ServiceSpec, createdAt: Timestamp) {
        self.id = id
        self.name = name
        self.app = app
        self.node = node
        self.spec = spec
        self.createdAt = createdAt
        ports = spec.ports
        isTerminal = spec.attach?.hasTerminal == true
    }

    package var labels: [String: String] { spec.labels.merging(ownLabels) { $1 } }
    package var namespace: String { app.namespace }
    /// It was created through Docker's API, and is not a replica of a deployed app.
    package var isStandalone: Bool { spec.standalone != nil }
    /// Whether it has a process.
    package var isUp: Bool { state == .running || state == .paused }
    /// The image as the user named it.
    package var image: String { overrides["Config"]?["Image"]?.text ?? spec.image }

    var hostname: String { spec.hostname ?? "\(spec.name)-\((task?.raw ?? id).prefix(6))" }
    var listedState: State { isDraining ? .removing : state }

    /// The start time does not decide this, because it changes slightly when a restarted daemon adopts the container.
    func hasProcess(of other: DockerContainer?) -> Bool { pid != nil && pid == other?.pid && attempt == other?.attempt }

    /// The `STATUS` of `docker ps`. Dashboards read the health from this text.
    func status(now: Timestamp) -> String {
        let ago: String = Self.age(now - (finishedAt ?? startedAt ?? createdAt)) + " ago"
        let up: String = "Up " + Self.age(now - (startedAt ?? createdAt))
        switch listedState {
        case .created: return "Created"
        case .running where health == .none: return up
        case .running: return "\(up) (\(health == .starting ? "health: starting" : health.rawValue))"
        case .paused: return "\(up) (Paused)"
        case .restarting: return "Restarting (\(exitCode)) \(ago)"
        case .removing: return "Removal In Progress"
        case .exited: return "Exited (\(exitCode)) \(ago)"
        case .dead: return "Dead"
        }
    }

    private static func age(_ milliseconds: Int64) -> String {
        let seconds: Int64 = milliseconds / 1000
        switch seconds {
        case ..<1: return "Less than a second"
        case 1: return "1 second"
        case ..<60: return "\(seconds) seconds"
        case ..<120: return "About a minute"
        case ..<3600: return "\(seconds / 60) minutes"
        case ..<7200: return "About an hour"
        case ..<172_800: return "\(seconds / 3600) hours"
        case ..<1_209_600: return "\(seconds / 86_400) days"
        default: return "\(seconds / 604_800) weeks"
        }
    }
}
