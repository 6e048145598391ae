// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import FeatureAPI
internal import Model

/// The spec of the job that runs a build. Pure.
enum BuildJob {
    static let name: String = "build"
    /// Buildah's own memory, which counts toward the job's limit.
    static let overheadBytes: Int64 = 128 << 20
    /// An eighth of the usual weight, so that apps and deploys come first on a busy node. Needs feature level 7.
    static let cpuShares: Int = 128
    private static let memoryBytesMin: Int64 = 256 << 20
    private static let cpuMillisMin: Int = 100

    /// - Parameters:
    ///   - digest: of the builder's image.
    ///   - node: the node that has the cache; nil for any node.
    static func spec(_ request: BuildRequest, digest: String, resources: Resources, node: NodeID?, now: Int64)
        -> JobSpec
    {
        var service: ServiceSpec = ServiceSpec(name: name, image: BuilderImage.name, imageDigest: digest)
        service.entrypoint = [BuilderScript.path, "wait"]
        service.labels = ["built-image": request.build.image, BuildCache.label: request.cacheKey]
        service.user = "65534:65534"
        service.readOnlyRoot = true
        service.health = HealthCheck(.disabled)
        service.stopSignal = "SIGKILL"
        service.resources = resources
        // Only `builder enter` has this capability on the node. It also makes seccomp allow namespaces and mounts.
        service.capabilitiesAdd = ["SYS_ADMIN"]
        // AppArmor's profile denies all mounts, and the kernel mounts a new /proc only where no part of it is hidden.
        service.options = ContainerOptions(unconfined: [.apparmor, .systempaths])
        service.mounts = ["work", BuildCache.directory].map {
            MountSpec(source: .emptyDirectory(EmptyDirectory(name: $0)), target: "/\($0)")
        }
        let constraints: [String] = ["node.platform.arch == \(BuilderImage.architecture)"]
        service.placement = Placement(constraints: constraints + (node.map { ["node.id == \($0.raw)"] } ?? []))
        return JobSpec(service: service, deadlineMilliseconds: max(0, request.deadline - now) + 15_000, priority: 50)
    }

    /// The job's limits, which the quota counts in full. They may still exceed it.
    static func resources(_ request: BuildRequest, quota: NamespaceQuota?, use: NamespaceUse) -> Resources {
        // A quarter stays free, so that a hung build does not stop the namespace's schedules.
        let freeMemory: Int64? = quota?.memoryBytes.map { max(memoryBytesMin, ($0 - use.memoryBytes) / 4 * 3) }
        let freeCPU: Int? = quota?.cpuMillis.map { max(cpuMillisMin, ($0 - use.cpuMillis) / 4 * 3) }
        func withOverhead(_ bytes: Int64?) -> Int64? { bytes.map { min($0, .max / 2) + overheadBytes } }
        return Resources(
            cpuMillis: [request.ceiling.cpuMillis, freeCPU].compactMap(\.self).min(),
            memoryBytes: withOverhead(request.memoryBytes)
                ?? [withOverhead(request.ceiling.memoryBytes), freeMemory].compactMap(\.self).min())
    }

    /// Whether another build takes a part of the quota, which will then be free soon.
    static func isCounted(in use: NamespaceUse) -> Bool {
        use.services.contains {
            $0.name == name && $0.app.hasPrefix("\(name)-") && ($0.tasks > 0 || !$0.running.isEmpty)
        }
    }
}
