// SPDX-License-Identifier: Apache-2.0

/// A command that runs once for a release, in a container of its own, before any task of the release starts: what changes the
/// tables of a database, for instance.
public struct ReleaseCommand: Hashable, Codable, Sendable {
    /// In place of the image's command; its entrypoint stays, as with the command of a service.
    public var command: [String]
    /// Then it is ended, and the release with it; nil for `timeoutStandard`.
    public var timeoutMilliseconds: Int64?

    public static let timeoutStandard: Int64 = 600_000

    public init(command: [String], timeoutMilliseconds: Int64? = nil) {
        self.command = command
        self.timeoutMilliseconds = timeoutMilliseconds
    }

    public var limitMilliseconds: Int64 { timeoutMilliseconds ?? Self.timeoutStandard }

    /// For messages, which every caller reads. The arguments may hold a password.
    public var text: String { String(HiddenValues.program(of: command.joined(separator: " ")).prefix(80)) }

    // MARK: - Its task

    /// No service can be called so: their names have no dots.
    private static let suffix = ".before-release"

    /// What its task names as its service.
    public static func taskName(of service: String) -> String { service + suffix }

    /// The service whose command a task runs; nil for a replica.
    /// - Parameter name: what the task names as its service.
    public static func service(ofTask name: String) -> String? {
        name.hasSuffix(suffix) ? String(name.dropLast(suffix.count)) : nil
    }
}

extension ServiceSpec {
    /// What the container of its command before a release is made from: all that a replica has but its ports, names, checks and
    /// reserved devices, which the release before still has. Nil without such a command.
    public var releaseTask: ServiceSpec? {
        guard let beforeRelease else { return nil }
        var spec = self
        (spec.replicas, spec.mode, spec.restart, spec.attach) = (1, nil, .no, nil)
        spec.command = beforeRelease.command
        spec.health = HealthCheck(.disabled)
        spec.ports = []
        spec.resources.reservedDevices = nil
        (spec.aliases, spec.discovery, spec.dependsOn) = (nil, nil, nil)
        (spec.update, spec.rollback, spec.beforeRelease) = (nil, nil, nil)
        spec.removeAutomation()
        spec.placement?.maxReplicasPerNode = nil
        if spec.placement?.isEmpty == true { spec.placement = nil }
        return spec
    }
}

extension Validation {
    static func releaseCommand(
        _ command: ReleaseCommand?, of spec: ServiceSpec, _ field: String, _ faults: inout SpecFaults
    ) -> ReleaseCommand? {
        guard let command else { return nil }
        if command.command.isEmpty {
            faults.add(
                "\(field).command", "is empty", hint: "specify the command as a list of arguments, or omit \(field)")
        }
        checkArguments(command.command, "\(field).command", &faults)
        if let time = command.timeoutMilliseconds, !(1000...updateMillisecondsMax).contains(time) {
            faults.add(
                "\(field).timeout_milliseconds",
                "\(DurationText.text(milliseconds: time)) is not between 1 second and 1 day")
        }
        if spec.hasReplicaVolumes {
            faults.add(
                field, "runs only once, so it cannot be used with per-replica volumes",
                hint: "run the command in each replica when it starts")
        }
        return command
    }
}
