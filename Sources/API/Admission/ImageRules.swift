// SPDX-License-Identifier: Apache-2.0
package import Model

/// Rejects images by the result of their last scan.
package struct VulnerabilityRule: Hashable, Codable, Sendable {
    package enum Action: String, Hashable, Codable, Sendable, CaseIterable { case deny, warn, allow }

    /// The lowest severity that is rejected.
    package var failOn: ScanSeverity
    /// Counts only the findings that have a fixed version.
    package var ignoreUnfixed: Bool?
    /// For an image without a scan, or with an outdated one. Nil for `deny`.
    package var unscanned: Action?

    package init(failOn: ScanSeverity) { self.failOn = failOn }

    /// An outdated scan still proves its findings, but not their absence.
    package func judge(_ scan: ScannedImage) -> (message: String, action: Action)? {
        let image: String = "image `\(scan.image)`"
        guard let result = scan.result else { return ("\(image) has not been scanned", unscanned ?? .deny) }
        let counts: SeverityCounts = ignoreUnfixed == true ? result.fixable : result.counts
        if let found = counts.text(from: failOn) { return ("\(image) has vulnerabilities: \(found)", .deny) }
        guard scan.isOutdated else {
            // No later scan would do better, so the image is not rejected.
            guard result.isEmpty else { return nil }
            return ("the scanner recognised no packages in \(image)", unscanned == .allow ? .allow : .warn)
        }
        let day: Substring = result.databaseUpdatedAt.description.prefix(10)
        return ("the scan of \(image) is outdated: its database is from \(day)", unscanned ?? .deny)
    }

    /// For a schedule without a digest, whose runs are not checked.
    package func judge(tag image: String) -> (message: String, action: Action) {
        ("each run takes the newest image `\(image)`, which may not be scanned", unscanned ?? .deny)
    }
}

/// The newest scan result of an image that a workload runs.
package struct ScannedImage: Sendable {
    package var image: String
    package var result: ScanResult?
    package var isOutdated: Bool

    package init(image: String, result: ScanResult?, isOutdated: Bool) {
        self.image = image
        self.result = result
        self.isOutdated = isOutdated
    }
}

/// The ways in which a container can get more access to its node than by default.
package enum Privilege: String, Sendable, CaseIterable {
    case privileged, capabilities, devices, unconfined
    case hostNetwork = "host_network"
    case hostPID = "host_pid"
    case hostPath = "host_path"
    case hostIPC = "host_ipc"
    case hostUTS = "host_uts"
    case hostCgroup = "host_cgroup"
    case sharedMounts = "shared_mounts"
    case oomProtection = "oom_protection"

    /// A privileged container also has all capabilities and devices, and is unconfined.
    package func isUsed(by container: ServiceSpec) -> Bool {
        let options: ContainerOptions = container.options ?? ContainerOptions()
        let isPrivileged: Bool = options.privileged == true
        switch self {
        case .privileged: return isPrivileged || options.hasPrivilegedHook
        case .capabilities: return isPrivileged || options.hasPrivilegedHook || !container.capabilitiesAdd.isEmpty
        case .devices: return isPrivileged || options.devices?.isEmpty == false || options.deviceCgroupRules != nil
        case .unconfined: return isPrivileged || options.unconfined?.isEmpty == false
        case .hostNetwork: return options.network == ContainerNetworkMode.host
        case .hostPID: return options.hostProcesses == true
        case .hostIPC: return options.usesHost(.ipc)
        case .hostUTS: return options.usesHost(.uts)
        case .hostCgroup: return options.usesHost(.cgroup)
        case .sharedMounts: return container.mounts.contains { $0.propagation?.isShared == true }
        case .oomProtection: return options.evadesOOMKiller
        case .hostPath: return container.mounts.contains { if case .bind = $0.source { true } else { false } }
        }
    }
}
