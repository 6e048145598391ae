// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model

/// Replaces a mount of Docker's socket by a limited socket. `x-hivemind: {docker_socket: write}` asks for write access.
struct DockerSocketMapping: Sendable {
    static let key: String = "docker_socket"

    private(set) var findings: [KeyFinding] = []
    private var socket: DockerSocket?
    private let containerName: String?
    private let exposed: [UInt16]

    init(_ service: Project.Service, mounts: [Project.Mount]) {
        containerName = service.containerName
        exposed = service.exposed.filter { !$0.hasSuffix("/udp") }.compactMap { UInt16($0.prefix(while: \.isNumber)) }
        let asksByKey: Bool = service["use_api_socket"]?.bool == true
        var access: DockerSocket.Access = .read
        if let value = service.extensions[RouteMapping.key]?[Self.key] {
            let asked: DockerSocket.Access? = DockerSocket.Access(rawValue: value.text ?? "")
            access = asked ?? .read
            let fault: String? =
                if asked == nil { "use read or write" } else if mounts.isEmpty, !asksByKey {
                    "the service does not mount \(DockerSocket.standardPath); add it to `volumes`"
                } else { nil }
            findings.append(
                KeyFinding(
                    fault == nil ? .honoured : .refused, service.name, "\(RouteMapping.key).\(Self.key)",
                    fault ?? "gives the Docker socket \(access.rawValue) access", at: value.place))
        }
        for mount in mounts {
            let message: String
            if let socket {
                message = "a container has only one Docker socket, at \(socket.target)"
            } else {
                socket = DockerSocket(target: PathText.clean(mount.target), access: access)
                message = Self.meaning(of: access)
            }
            findings.append(KeyFinding(.changed, service.name, "volumes[\(mount.target)]", message, at: mount.place))
        }
        if asksByKey, socket == nil { socket = DockerSocket(access: access) }
    }

    private static func meaning(of access: DockerSocket.Access) -> String {
        switch access {
        case .read:
            "the service gets a read-only Docker socket that is limited to its namespace and shows no secret values; "
                + "to allow changes, add `\(RouteMapping.key): {\(key): write}`"
        case .write:
            "the service gets a Docker socket with write access to its namespace, without privileged containers or "
                + "host mounts; deploying it requires all permissions of an operator"
        }
    }

    /// - Parameter present: the services of the app's current release.
    func apply(to spec: inout ServiceSpec, present: [ServiceSpec]) {
        if let socket {
            spec.options = spec.options ?? ContainerOptions()
            spec.options?.dockerSocket = socket
        }
        // Only proxies need these ports, and a new label restarts the service.
        if !exposed.isEmpty, spec.isRoutedByLabels || spec.environment["VIRTUAL_HOST"] != nil {
            spec.labels[ServiceSpec.exposeLabel] = exposed.prefix(100).map(String.init).joined(separator: ",")
        }
        guard let containerName, !spec.runsWithoutNameLabel(among: present) else { return }
        spec.labels[ServiceSpec.containerNameLabel] = containerName
    }
}
