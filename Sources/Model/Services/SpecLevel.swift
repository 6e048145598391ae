// SPDX-License-Identifier: Apache-2.0

extension ServiceSpec {
    /// Below it there are nodes that would drop a part of this in silence, so that their state would differ from then on.
    /// Every field that a release added is named here.
    public var level: FeatureLevel {
        if !storesLogs || otherContainers.contains(where: { !$0.spec.storesLogs }) { return .level9 }
        if automation?.backups?.contains(where: { $0.rule.level == .level9 }) == true { return .level9 }
        if containers.contains(where: { $0.options?.nonRoot != nil }) { return .level9 }
        if routes?.contains(where: \.needsLevel9) == true { return .level9 }
        if automation?.autoUpdate != nil { return .level8 }
        if hasWritableFiles { return .level8 }
        if routes?.isEmpty == false || hasLevel7Options { return .level7 }
        if dependsOn?.contains(where: { $0.required != nil }) == true { return .level7 }
        if hasNodeVolumes || ports.count > 200 || sharesHostPorts { return .level7 }
        if mounts.contains(where: { $0.fromImage != nil }) { return .level7 }
        if automation?.backups?.contains(where: { $0.rule.level >= .level7 }) == true { return .level7 }
        if operatorName != nil, automation?.backups != nil { return .level7 }
        if automation?.noClusterBackup != nil || architectures != nil { return .level7 }
        if hasCopiedFiles || automation != nil { return .level6 }
        if standalone != nil { return .level6 }
        if operatorName != nil { return .level6 }
        if usesPodFields { return .level6 }
        if options?.dockerSocket != nil { return .level6 }
        if imageOwner != nil { return .level6 }
        if discovery != nil || health?.needsLevel6 == true || options?.needsLevel6 == true { return .level6 }
        let fifth: [Bool] = [
            health != nil, attach != nil, noNewPrivileges != nil, secrets != nil, configs != nil, options != nil,
            aliases != nil, dependsOn != nil, networks != nil, confined != nil, update != nil, rollback != nil,
            identity != nil, beforeRelease != nil, balance != nil, reloadSignal != nil, hasReplicaVolumes,
            resources.reservedDevices != nil, ports.contains { $0.hostAddress != nil },
            mounts.contains { $0.mode != nil || $0.export != nil },
            asksForPlatform,
        ]
        return fifth.contains(true) ? .level5 : .first
    }

    private var sharesHostPorts: Bool {
        let named: [HostPort] = ports.compactMap { port in port.hostPort.map { HostPort($0, protocol: port.protocol) } }
        return Set(named).count < named.count
    }

    private var asksForPlatform: Bool {
        (placement?.constraints ?? []).contains { PlacementConstraint($0)?.isOfPlatform == true }
    }
}
