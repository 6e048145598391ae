// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Projects

/// Jobs and CronJobs.
enum KubeJobs {
    /// - Parameter job: `spec` of a Job.
    static func spec(
        _ job: KubeNode?, named name: String, _ object: KubeObject, space: String, _ draft: inout KubeDraft
    ) -> JobSpec? {
        guard let job, let template = object.kind == "Pod" ? object.node : job["template"], let spec = template["spec"]
        else {
            draft.refuse(object.node, "no containers are defined")
            return nil
        }
        let parallel = max(1, job["parallelism"]?.integer ?? 1)
        let copies = job["completions"]?.integer ?? parallel
        if job["completions"] == nil, parallel > 1, let node = job["parallelism"] {
            draft.say(.changed, node, "each of the \(parallel) copies must succeed once")
        }
        let pod = KubePod(
            app: name, namespace: object.namespace, space: space, replicas: copies, mode: nil, template: template,
            labels: template["metadata"]?["labels"]?.pairs ?? [:], spec: spec)
        guard var service = pod.service(&draft) else { return nil }
        service.restart = .no
        if copies > 1, let limit = job["backoffLimit"], (limit.integer ?? 0) > 0 {
            draft.say(.changed, limit, "the limit applies to each copy, not to the job as a whole")
        }
        let deadline = job["activeDeadlineSeconds"]?.integer ?? spec["activeDeadlineSeconds"]?.integer
        var result = JobSpec(service: service, retries: min(max(0, job["backoffLimit"]?.integer ?? 6), 100))
        if parallel < copies { result.parallel = parallel }
        result.deadlineMilliseconds = deadline.map { Int64(min(max(1, $0), 31_536_000)) * 1000 }
        return result
    }

    /// Gives each copy of an Indexed Job its number.
    static func index(_ service: inout ServiceSpec) {
        func index(_ container: inout ServiceSpec) {
            let name = "JOB_COMPLETION_INDEX"
            var options = container.options ?? ContainerOptions()
            options.facts = (options.facts ?? [:]).merging([name: .ordinal]) { own, _ in own }
            options.expand = Set((options.expand ?? []) + [name]).sorted()
            container.options = options
        }
        index(&service)
        var others = service.otherContainers
        for position in others.indices { index(&others[position].spec) }
        if !others.isEmpty { service.pod?.containers = others }
    }

    static func name(_ object: KubeObject, taken: Set<String>, _ draft: inout KubeDraft) -> String {
        let name = ObjectName.make(object.name, besides: taken, most: Validation.jobNameMax)
        if name != object.name {
            draft.say(.changed, object.node["metadata"] ?? object.node, "renamed to `\(name)`")
        }
        return name
    }

    /// Without what runs.
    static func schedule(_ object: KubeObject, running job: JobSpec, _ draft: inout KubeDraft) -> CronRequest? {
        let spec = object.node["spec"]
        guard let place = spec?["schedule"], place.text != nil else {
            draft.refuse(object.node, "`schedule` is required")
            return nil
        }
        guard let (text, zone) = KubeSchedule.read(place, &draft) else { return nil }
        let overlap: JobOverlap
        let policy = spec?["concurrencyPolicy"]
        switch policy?.text {
        case "Forbid": overlap = .skip
        case "Replace": overlap = .replace
        default:
            overlap = .wait
            draft.say(
                .changed, policy ?? place,
                "the next job waits until the previous one has finished; use Forbid to skip it instead")
        }
        return CronRequest(
            schedule: text, zone: spec?["timeZone"]?.text ?? zone, overlap: overlap,
            windowMilliseconds: spec?["startingDeadlineSeconds"]?.integer.map {
                Int64(min(max(1, $0), 31_536_000)) * 1000
            },
            spec: job)
    }
}
