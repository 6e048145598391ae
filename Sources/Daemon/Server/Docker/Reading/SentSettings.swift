// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import ContainerRuntime
internal import Model

/// The create request of a standalone container, from its annotation.
///
/// An operator can write any annotation, and tools such as Watchtower send `inspect` back to `create` with their own permissions.
/// A setting is therefore shown only if it grants no access, or if the spec agrees with it.
struct SentSettings: Sendable {
    // These lists name what is allowed, because Go clients also read `privileged` as `Privileged`.
    private static let configKeys: Set<String> = [
        "AttachStdin", "AttachStdout", "AttachStderr", "OpenStdin", "StdinOnce", "Healthcheck", "StopTimeout",
        "ExposedPorts", "Volumes",
    ]
    private static let hostKeys: Set<String> = [
        "LogConfig", "RestartPolicy", "PortBindings", "PublishAllPorts", "Links", "DnsOptions", "CpuPeriod", "CpuQuota",
        "ConsoleSize", "ContainerIDFile",
    ]
    /// `create` gives these no effect. An option that gets one must leave this list.
    private static let inertHostKeys: Set<String> = [
        "CpusetMems", "CpuRealtimePeriod", "CpuRealtimeRuntime",
        "MemorySwappiness", "MemoryReservation", "BlkioWeight", "OomKillDisable", "StorageOpt",
        "Isolation", "VolumeDriver", "UsernsMode",
    ]

    private let annotation: JSONValue?

    init(_ spec: ServiceSpec) { annotation = spec.standalone?.annotation.flatMap { JSONValue(parsing: $0) } }

    var config: [String: JSONValue] {
        (annotation?["Config"]?.members ?? [:]).filter { Self.configKeys.contains($0.key) }
    }

    var hostConfig: [String: JSONValue] {
        (annotation?["HostConfig"]?.members ?? [:]).filter {
            Self.hostKeys.contains($0.key) || Self.inertHostKeys.contains($0.key)
                || ["IpcMode", "CgroupnsMode"].contains($0.key)
                    && ["private", "shareable"].contains($0.value.text ?? "")
        }
    }

    var unsetVariables: [String] {
        (annotation?["Unset"]?.textList ?? []).filter { !$0.utf8.contains(UInt8(ascii: "=")) }
    }

    /// A member of `HostConfig`, which the caller must compare with the spec.
    func unchecked(_ name: String) -> JSONValue? { annotation?["HostConfig"]?[name] }

    /// The stored name of the volume that became the bind mount at this target. The caller must compare their paths.
    func boundVolume(at target: String) -> String? { annotation?["BoundVolumes"]?[target]?.text }

    func endpoint(_ network: String) -> JSONValue { annotation?["Networks"]?[network] ?? [:] }

    /// The client's spelling of the spec's image.
    func image(of spec: ServiceSpec) -> String {
        guard let name = annotation?["Config"]?["Image"]?.text else { return spec.image }
        let digest: String = String(name.split(separator: "@").last ?? "")
        if DockerID.isPrefix(digest, ofDigest: spec.imageDigest ?? "") { return name }
        guard let full = try? ImageReference(name).description else { return spec.image }
        // A namespace's own image has the namespace as a prefix.
        return spec.image == full || spec.image.hasSuffix("//\(full)") ? name : spec.image
    }
}
