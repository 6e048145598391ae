// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import Model

/// The spec of the job that runs a builder. Pure.
enum BuildJob {
    static let name: String = "build"
    /// BuildKit's own memory, which counts toward the job's limit.
    static let overheadBytes: Int64 = 128 << 20
    /// An eighth of the usual weight, so that apps and deploys come first on a busy node.
    static let cpuShares: Int = 128
    private static let memoryBytesMin: Int64 = 256 << 20
    private static let cpuMillisMin: Int = 100

    /// - Parameters:
    ///   - digest: of the builder's image.
    ///   - files: the paths of the node that the job mounts, by their path in the job.
    static func spec(cacheKey: String, digest: String, files: [String: String], resources: Resources, node: NodeID)
        -> JobSpec
    {
        var service: ServiceSpec = ServiceSpec(name: name, image: BuilderImage.name, imageDigest: digest)
        service.entrypoint = ["\(BuilderScript.folder)/main"]
        service.labels = [BuildCache.label: cacheKey]
        service.isBackground = true
        service.readOnlyRoot = true
        service.health = HealthCheck(.disabled)
        service.stopSignal = "SIGKILL"
        service.resources = resources
        // The script gives up this capability on the node. It also makes seccomp allow namespaces and mounts.
        service.capabilitiesAdd = ["SYS_ADMIN"]
        // AppArmor's profile denies all mounts, and the kernel mounts a new /proc only where no part of it is hidden.
        service.options = ContainerOptions(unconfined: [.apparmor, .systempaths])
        service.mounts = ["work", BuildCache.directory].map {
            MountSpec(source: .emptyDirectory(EmptyDirectory(name: $0)), target: "/\($0)")
        }
        service.mounts += files.sorted(by: <).map { MountSpec(source: .bind($0.value), target: $0.key, readOnly: true) }
        service.placement = Placement(constraints: ["node.id == \(node.raw)"])
        return JobSpec(service: service, priority: 50)
    }

    /// The job's limits, which the quota counts in full. They may still exceed it.
    static func resources(_ limits: BuildTerms.Limits, quota: NamespaceQuota?, use: NamespaceUse) -> Resources {
        // A quarter stays free, so that a hung build does not stop the namespace's schedules.
        let freeMemory: Int64? = quota?.memoryBytes.map { max(memoryBytesMin, ($0 - use.memoryBytes) / 4 * 3) }
        let freeCPU: Int? = quota?.cpuMillis.map { max(cpuMillisMin, ($0 - use.cpuMillis) / 4 * 3) }
        func withOverhead(_ bytes: Int64?) -> Int64? { bytes.map { min($0, .max / 2) + overheadBytes } }
        return Resources(
            cpuMillis: [limits.ceiling.cpuMillis, freeCPU].compactMap(\.self).min(),
            memoryBytes: withOverhead(limits.memoryBytes)
                ?? [withOverhead(limits.ceiling.memoryBytes), freeMemory].compactMap(\.self).min())
    }

    /// Whether another build takes a part of the quota, which will then be free soon.
    static func isCounted(in use: NamespaceUse) -> Bool {
        use.services.contains {
            $0.name == name && $0.app.hasPrefix("\(name)-") && ($0.tasks > 0 || !$0.running.isEmpty)
        }
    }
}
