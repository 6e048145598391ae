// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Model

package enum CommandType: String, Codable, Sendable, CaseIterable {
    case deploy, scale, delete, command, request
    case getResources = "get_resources"
}

/// The payload of `deploy`: an app with one service, which has the app's name.
package struct DeployPayload: Codable, Sendable {
    package struct Port: Codable, Sendable {
        package var name: String?
        package var containerPort: UInt16
        /// Only a port with this field is published.
        package var hostPort: UInt16?
        package var `protocol`: String?

        package init(containerPort: UInt16, hostPort: UInt16?, protocol: String?) {
            (self.containerPort, self.hostPort, self.protocol) = (containerPort, hostPort, `protocol`)
        }

        enum CodingKeys: String, CodingKey {
            case name, `protocol`
            case containerPort = "container_port"
            case hostPort = "host_port"
        }
    }

    package struct Limits: Codable, Sendable {
        package var limits: Quantities?
        package var requests: Quantities?

        package init(limits: Quantities?, requests: Quantities?) { (self.limits, self.requests) = (limits, requests) }
    }

    package var name: String
    package var namespace: String?
    package var image: String
    package var replicas: Int?
    package var command: [String]?
    package var ports: [Port]?
    package var environment: [String: String]?
    package var resources: Limits?
    package var labels: [String: String]?
    package var annotations: [String: String]?
    /// Allows the deploy to remove the volumes, secrets, configs and other services of an existing app.
    package var replace: Bool?

    package init(name: String, image: String) { (self.name, self.image) = (name, image) }

    /// The service for `PUT /v1/apps/{name}`.
    /// - Throws: the problem that a cluster would report, so the hub can reject a payload before a rollout starts.
    package func makeService() throws(Problem) -> ServiceSpec {
        var service = ServiceSpec(name: name, image: image, replicas: replicas ?? 1, command: command)
        service.environment = environment ?? [:]
        service.labels = (labels ?? [:]).merging(annotations ?? [:]) { label, _ in label }
        for port in ports ?? [] {
            // Go writes an empty string for a field that is not set.
            let given: String = port.protocol?.lowercased() ?? ""
            guard let kind = PortProtocol(rawValue: given.isEmpty ? "tcp" : given), port.containerPort > 0 else {
                throw Problem(
                    .invalidSpec, "invalid port \(port.containerPort)", hint: "use 1 to 65535, and tcp or udp")
            }
            guard let hostPort = port.hostPort else { continue }
            service.ports.append(PortSpec(hostPort: hostPort, containerPort: port.containerPort, protocol: kind))
        }
        service.resources.cpuMillis = try resources?.limits?.cpuMillis()
        service.resources.memoryBytes = try resources?.limits?.memoryBytes()
        service.resources.reservedCpuMillis = try resources?.requests?.cpuMillis()
        service.resources.reservedMemoryBytes = try resources?.requests?.memoryBytes()
        return try Validation.service(service)
    }
}

/// The payload of `delete` and, with `replicas`, of `scale`.
package struct AppPayload: Codable, Sendable {
    package var name: String
    package var namespace: String?
    package var replicas: Int?

    package init(name: String, namespace: String?, replicas: Int? = nil) {
        (self.name, self.namespace, self.replicas) = (name, namespace, replicas)
    }
}

/// The payload of `command`. Its only `type` is `logs`.
package struct LogsPayload: Codable, Sendable {
    package struct Target: Codable, Sendable {
        /// `deployment` or `pod`.
        package var type: String?
        package var name: String
        package var namespace: String?
        /// The name of a service of the app.
        package var container: String?
    }

    package var id: String?
    package var type = "logs"
    package var target: Target
    package var args: [String: JSONValue]?
    /// Nanoseconds.
    package var timeout: Int64?

    package init(app: String, namespace: String, service: String?, lines: Int64) {
        target = Target(type: "deployment", name: app, namespace: namespace, container: service)
        args = ["lines": .integer(lines)]
    }
}

/// The payload of `request`: any call of the cluster's API.
package struct RequestPayload: Codable, Sendable {
    package var method: String
    package var path: String
    package var body: JSONValue?
}
