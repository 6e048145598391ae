// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import FoundationEssentials
internal import Glibc
internal import Programs

/// What this machine and this process allow; read once at start.
struct HostFacts: Hashable, Sendable {
    /// Capabilities that may be handed on: those of the bounding set that are effective.
    var capabilities: Set<String>
    var openFilesMax: UInt64
    var oomScoreAdjustment: Int
    var cgroups: CgroupFacts
    /// Nil where the host has no AppArmor, or the profile cannot be loaded.
    var appArmorProfile: String?
    /// Why it cannot.
    var appArmorFault: String?

    /// What this process cannot give more of, by the names of Compose; nothing where it may.
    var limitsMax: [String: UInt64] = [:]

    /// A program without needs that may be the first process of any container.
    var initProgram: String?

    /// Nil where runc must run the containers.
    var crun: String?

    /// Of the node; 0 if unknown.
    var memoryBytes: Int64 = 0

    /// Chosen by who runs the node: no container gets more rights than it began with.
    var forbidsNewPrivileges = false

    /// Soft limit of open files for containers; programs that need more raise it to the hard one.
    static let openFilesSoft: UInt64 = 65_536
    static let openFilesHard: UInt64 = 524_288

    static func read() -> HostFacts {
        let status = text("/proc/self/status") ?? ""
        func mask(_ key: String) -> UInt64 {
            for line in status.split(separator: "\n") where line.hasPrefix("\(key):") {
                return UInt64(line.dropFirst(key.count + 1).filter { !$0.isWhitespace }, radix: 16) ?? 0
            }
            return 0
        }
        let capabilities = Capabilities.names(mask: mask("CapEff") & mask("CapBnd"))
        var limit = rlimit()
        let known = getrlimit(__rlimit_resource_t(7), &limit) == 0  // RLIMIT_NOFILE
        // Without the right to raise limits a container can only have what this process has.
        let hard = capabilities.contains("CAP_SYS_RESOURCE") || !known ? openFilesHard : UInt64(limit.rlim_max)
        var facts = HostFacts(
            capabilities: capabilities,
            openFilesMax: min(hard, openFilesHard),
            oomScoreAdjustment: Int((text("/proc/self/oom_score_adj") ?? "0").filter { !$0.isWhitespace }) ?? 0,
            cgroups: CgroupFacts.read()
        )
        facts.memoryBytes = NodeMemory.read().totalBytes
        facts.initProgram = initPrograms.first { access($0, X_OK) == 0 }
        // The kernel opens no more files for anybody.
        facts.limitsMax = ["nofile": hard == openFilesHard ? 1_048_576 : hard]
        guard !capabilities.contains("CAP_SYS_RESOURCE") else { return facts }
        for (number, name) in limitNames.enumerated() {
            var own = rlimit()
            if getrlimit(__rlimit_resource_t(UInt32(number)), &own) == 0 {
                facts.limitsMax[name] = UInt64(own.rlim_max)
            }
        }
        return facts
    }

    /// Of the packages tini, docker.io and catatonit.
    private static let initPrograms = [
        "/usr/bin/tini-static", "/usr/bin/docker-init", "/usr/libexec/docker/docker-init",
        "/usr/libexec/podman/catatonit",
        "/usr/bin/catatonit",
    ]

    /// In the order of their numbers.
    private static let limitNames = [
        "cpu", "fsize", "data", "stack", "core", "rss", "nproc", "nofile", "memlock", "as", "locks", "sigpending",
        "msgqueue", "nice", "rtprio", "rttime",
    ]

    /// What a person should know about this node.
    var conditions: [String] {
        var list: [String] = []
        if !capabilities.contains("CAP_SYS_RESOURCE") {
            list.append("the daemon lacks CAP_SYS_RESOURCE: containers are limited to \(openFilesMax) open files")
        }
        if let appArmorFault { list.append("containers run without an AppArmor profile: \(appArmorFault)") }
        return list + cgroups.conditions
    }

    static func text(_ path: String) -> String? { readText(path) }
}
