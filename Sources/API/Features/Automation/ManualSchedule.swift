// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

// A schedule from `hivemind cron create` belongs to no app. These rules relate it to a service for `app export`.
extension CronRequest {
    /// Whether the job is named after the app, is labelled as a run of the service, or mounts one of its volumes.
    package func isRelated(to service: ServiceSpec, of app: String) -> Bool {
        if let run = RunOf(spec.service) { return run == RunOf(app: app, service: service.name) }
        return spec.service.name.hasPrefix("\(app)-")
            || !Set(spec.service.volumes(of: [1])).isDisjoint(with: service.volumes(of: [1]))
    }

    /// The declaration that runs the same command; nil if the job needs something that the service lacks.
    package func declaration(for service: ServiceSpec) -> DeclaredSchedule? {
        var (job, base): (ServiceSpec, ServiceSpec) = (spec.service, service)
        job.setVersions { _, _ in nil }
        base.setVersions { _, _ in nil }
        let requirements: [Bool] = [
            job.image == base.image, job.replicas == 1, job.pod == nil,
            job.command != nil || job.entrypoint != nil || base.command == nil && base.replicas == 0,
            job.entrypoint != nil || base.entrypoint == nil,
            job.user != nil || base.user == nil,
            job.workingDirectory != nil || base.workingDirectory == nil,
            job.options == nil || job.options == base.options,
            job.identity == nil || job.identity == base.identity,
            job.placement == nil || job.placement == base.placement,
            job.resources == Resources() || job.resources == base.resources,
            Set(job.capabilitiesAdd).isSubset(of: base.capabilitiesAdd),
            Set(job.networks ?? []).isSubset(of: base.joinedNetworks ?? []),
            Set(job.mounts).isSubset(of: base.mounts),
            FileKind.allCases.allSatisfy { Set(job[$0]).isSubset(of: base[$0]) },
            spec.priority == 0, spec.borrow == nil, spec.progressFile == nil,
        ]
        return requirements.contains(false) ? nil : settings(for: service)
    }

    /// The settings that a declaration has itself. They stay the same when the service gets another image.
    package func settings(for service: ServiceSpec) -> DeclaredSchedule? {
        let job: ServiceSpec = spec.service
        var item: DeclaredSchedule = DeclaredSchedule(name: job.name, schedule: schedule)
        (item.zone, item.overlap, item.windowMilliseconds) = (zone, overlap, windowMilliseconds)
        (item.retries, item.deadlineMilliseconds) = (spec.retries, spec.deadlineMilliseconds)
        if spec.retries > 0 { item.retryPauseMilliseconds = spec.retryPauseMilliseconds }
        (item.command, item.entrypoint, item.environment) = (job.command, job.entrypoint, job.environment)
        (item.user, item.workingDirectory) = (job.user, job.workingDirectory)
        return try? Validation.schedule(item, of: service)
    }
}
