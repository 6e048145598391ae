// SPDX-License-Identifier: Apache-2.0
internal import Console
package import Model

/// Something that a deploy takes away from an app because it was not named again.
package struct Loss: Hashable, Sendable {
    /// Clients or data are affected: the user is asked first.
    var isGrave: Bool
    /// ``"`web` loses port 8080:80/tcp"``
    package var text: String

    /// - Parameters:
    ///   - kept: the services as an update with the same flags would leave them.
    ///   - written: the services as the deploy writes them.
    /// - Returns: what makes the difference, grave things first.
    package static func all(from kept: [ServiceSpec], to written: [ServiceSpec]) -> [Loss] {
        var losses: [Loss] = []
        for old in kept {
            guard let new = written.first(where: { $0.name == old.name }) else {
                losses.append(Loss(isGrave: true, text: "the app loses its service `\(old.name)`"))
                continue
            }
            losses += grave(from: old, to: new).map { Loss(isGrave: true, text: "`\(old.name)` \($0)") }
            losses += light(from: old, to: new).map { Loss(isGrave: false, text: "`\(old.name)` \($0)") }
        }
        return losses.filter(\.isGrave) + losses.filter { !$0.isGrave }
    }

    private static func grave(from old: ServiceSpec, to new: ServiceSpec) -> [String] {
        var texts: [String] = []
        if old.isGlobal, !new.isGlobal {
            texts.append("changes from one replica on every node to \(plural(new.replicas, "replica"))")
        } else if new.replicas < old.replicas {
            texts.append("scales down from \(plural(old.replicas, "replica")) to \(new.replicas)")
        }
        var published = new.ports
        for port in old.ports {
            // The daemon goes on with the host port that a service has when none is named.
            let index =
                published.firstIndex { $0 == port }
                ?? published.firstIndex { $0.hostPort == nil && $0.leads(like: port) }
            if let index { published.remove(at: index) } else { texts.append("loses port \(port)") }
        }
        for mount in old.mounts where !new.mounts.contains(mount) {
            texts.append("no longer mounts \(Format.mount(mount))")
        }
        return texts
    }

    private static func light(from old: ServiceSpec, to new: ServiceSpec) -> [String] {
        func names(_ old: [String: String], _ new: [String: String], _ one: String, _ many: String) -> [String] {
            let lost = old.keys.filter { new[$0] == nil }.sorted()
            return lost.isEmpty ? [] : ["loses the \(lost.count == 1 ? one : many) \(lost.joined(separator: ", "))"]
        }
        return names(old.environment, new.environment, "environment variable", "environment variables")
            + names(old.labels, new.labels, "label", "labels") + files(from: old, to: new)
            + (settings(from: old, to: new) + settings(from: old.resources, to: new.resources)
            + settings(from: old.placement ?? Placement(), to: new.placement ?? Placement())).map { "loses its \($0)" }
    }

    private static func files(from old: ServiceSpec, to new: ServiceSpec) -> [String] {
        FileKind.allCases.flatMap { kind in
            old[kind].filter { file in !new[kind].contains { $0.name == file.name && $0.isPlaced(like: file) } }
                .map { "loses the \(kind.rawValue) \(Format.file($0))" }
        }
    }

    /// Compared above, or not a setting.
    private static let told: Set<String> = [
        "name", "image", "imageDigest", "imageOwner", "replicas", "mode", "ports", "mounts", "environment", "labels",
        "resources",
        "placement", "secrets", "configs",
    ]

    private static let flags = [
        "entrypoint": "--entrypoint", "user": "--user", "workingDirectory": "--workdir", "hostname": "--hostname",
        "restart": "--restart", "endpointMode": "--endpoint-mode", "readOnlyRoot": "--read-only",
        "capabilitiesAdd": "--cap-add", "capabilitiesDrop": "--cap-drop", "stopSignal": "--stop-signal",
        "stopTimeoutMilliseconds": "--stop-timeout", "cpuMillis": "--cpu", "memoryBytes": "--memory",
        "pidsMax": "--pids", "reservedCpuMillis": "--reserve-cpu", "reservedMemoryBytes": "--reserve-memory",
        "reloadSignal": "--reload-signal",
        "automation": "declared schedules, backups, standbys and autoscaling",
        "reservedDevices": "--gpus or --reserve-device",
        "constraints": "--constraint", "spread": "--spread", "tolerations": "--toleration",
        "maxReplicasPerNode": "--max-per-node", "health": "health check", "update": "rollout settings",
        "rollback": "rollback settings", "identity": "--identity", "balance": "--balance",
    ]

    /// Every other property whose values differ, by its flag or in words. Reflection also finds new ones.
    private static func settings<Value>(from old: Value, to new: Value) -> [String] {
        zip(Mirror(reflecting: old).children, Mirror(reflecting: new).children).compactMap { old, new in
            guard let label = old.label, !told.contains(label), old.value as? AnyHashable != new.value as? AnyHashable
            else { return nil }
            // A longer list has lost nothing.
            if let before = old.value as? [String], let after = new.value as? [String],
                Set(before).isSubset(of: after)
            {
                return nil
            }
            return flags[label] ?? label.map { $0.isUppercase ? " \($0.lowercased())" : "\($0)" }.joined()
        }
    }
}
