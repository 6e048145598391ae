// SPDX-License-Identifier: Apache-2.0

/// A scheduled job that runs with the image, variables, secrets, volumes and networks of a service.
public struct DeclaredSchedule: Hashable, Codable, Sendable {
    /// Marks the jobs of declared schedules. The label of `RunOf` names their service.
    public static let label: String = "hivemind.declared"

    /// The name of the schedule in its namespace.
    public var name: String
    public var schedule: String
    /// Nil for UTC.
    public var zone: String?
    /// Nil for `skip`.
    public var overlap: JobOverlap?
    public var windowMilliseconds: Int64?
    public var retries: Int?
    public var retryPauseMilliseconds: Int64?
    public var deadlineMilliseconds: Int64?
    // These override the service's settings.
    public var command: [String]?
    public var entrypoint: [String]?
    public var user: String?
    public var workingDirectory: String?
    /// Added to the service's variables.
    public var environment: [String: String]?

    public init(name: String, schedule: String) {
        self.name = name
        self.schedule = schedule
    }

    /// The job that each run starts. It keeps the digest of the service's image.
    public func job(of service: ServiceSpec, in app: String) -> JobSpec {
        var spec: ServiceSpec = RunOf(app: app, service: service.name).spec(from: service.mainContainer, named: name)
        // A proxy that discovers containers by their labels must not send requests to a job.
        spec.labels = spec.labels.filter { $0.key.hasPrefix("hivemind.") }
        spec.labels[Self.label] = "true"
        spec.setVersions { _, _ in nil }
        // The job would wait for devices that the replicas never release.
        if service.replicas > 0 || service.automation?.autoscale != nil { spec.resources.reservedDevices = nil }
        if let entrypoint { (spec.entrypoint, spec.command) = (entrypoint, nil) }
        spec.command = command ?? spec.command
        spec.user = user ?? spec.user
        spec.workingDirectory = workingDirectory ?? spec.workingDirectory
        spec.environment.merge(environment ?? [:]) { $1 }
        var job: JobSpec = JobSpec(service: spec, retries: retries ?? 0, deadlineMilliseconds: deadlineMilliseconds)
        if let retryPauseMilliseconds { job.retryPauseMilliseconds = retryPauseMilliseconds }
        return job
    }
}

extension JobSpec {
    /// The service that declares this job's schedule; nil for a job or schedule that a user created.
    public var declaringService: RunOf? { service.labels[DeclaredSchedule.label] == nil ? nil : RunOf(service) }
}
