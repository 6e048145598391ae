// SPDX-License-Identifier: Apache-2.0

/// A socket in the container that serves Docker's API, limited to the container's namespace.
public struct DockerSocket: Hashable, Codable, Sendable {
    public enum Access: String, Hashable, Codable, Sendable, CaseIterable {
        case read, write

        public var role: APIRole { self == .read ? .viewer : .operator }
    }

    public static let standardPath: String = "/var/run/docker.sock"

    /// The path in the container.
    public var target: String
    public var access: Access

    public init(target: String = DockerSocket.standardPath, access: Access = .read) {
        self.target = target
        self.access = access
    }
}

extension ServiceSpec {
    /// The label with Compose's `container_name`.
    public static let containerNameLabel: String = "hivemind.container-name"

    /// The label with the TCP ports of Compose's `expose`, separated by commas.
    public static let exposeLabel: String = "hivemind.expose"

    /// With the value `true`, a service without ports publishes its image's TCP ports on the nodes' loopback address.
    public static let publishExposedLabel: String = "hivemind.publish-exposed"

    public var publishesExposedPorts: Bool { labels[Self.publishExposedLabel] == "true" }

    /// Marks a service that has `publishExposedLabel` from a Compose file of the user's, which states all its settings.
    public static let ownFileLabel: String = "hivemind.own-file"

    public var isLoneDockerfile: Bool { publishesExposedPorts && labels[Self.ownFileLabel] == nil }

    public var exposedPorts: [UInt16] {
        (labels[Self.exposeLabel] ?? "").split(separator: ",").compactMap { UInt16($0) }
    }

    /// Traefik finds such a service through Docker's API, and connects to its tasks instead of its VIP.
    public var isRoutedByLabels: Bool {
        labels["traefik.enable"]?.lowercased() != "false" && labels.keys.contains { $0.hasPrefix("traefik.") }
    }

    /// The TCP ports that its Traefik labels name, or else its exposed ports.
    public var routedPorts: [UInt16] {
        guard isRoutedByLabels else { return [] }
        let named: [String: String] = labels.filter {
            $0.key.lowercased().hasSuffix(".loadbalancer.server.port") && !$0.key.hasPrefix("traefik.udp.")
        }
        return named.isEmpty ? exposedPorts : Set(named.values.compactMap { UInt16($0) }).sorted()
    }
}

extension Validation {
    static func checkDockerSocket(of spec: ServiceSpec, _ field: String, _ faults: inout SpecFaults) {
        guard let socket: DockerSocket = spec.options?.dockerSocket else { return }
        let target: String = absolute(socket.target, field, &faults)
        let files: [String] = (spec[.secret] + spec[.config]).compactMap(\.target)
        if socket.target.hasSuffix("/") {
            faults.add(field, "\(shown(socket.target)) is a directory", hint: "use \(DockerSocket.standardPath)")
        } else if files.contains(target) || spec.mounts.contains(where: { $0.target == target }) {
            faults.add(field, "\(shown(target)) is already the target of a mount", hint: "remove that mount")
        }
    }
}
