// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import FoundationEssentials
package import Model

package enum CommandType: String, Codable, Sendable, CaseIterable {
    case deploy, scale, delete, command, request
    case getResources = "get_resources"
    case project, rollback, plan

    /// The member of a heartbeat's `metadata` that lists the types that the cluster runs.
    package static let metadataKey: String = "commands"

    /// Only a cluster that lists such a type gets it.
    package var isOptional: Bool { [.project, .rollback, .plan].contains(self) }
    package var changesApp: Bool { [.deploy, .scale, .delete, .project, .rollback].contains(self) }
    package var hasPlan: Bool { [.deploy, .project, .rollback].contains(self) }
}

/// The payload of `deploy`: a new app with one service, or new settings for the main service of an existing app.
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
    /// Removes the settings and services of an existing app that this payload cannot describe.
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

    /// The merge patch (RFC 7386) that gives a deployed service these settings. It leaves all others as they are.
    package func patch(for deployed: ServiceSpec) throws(Problem) -> JSONValue {
        let wanted: ServiceSpec = try makeService()
        func replacing(_ old: [String: String], by new: [String: String]) -> JSONValue {
            .object(old.mapValues { _ in JSONValue.null }.merging(new.mapValues(JSONValue.text)) { $1 })
        }
        func number(_ value: (some BinaryInteger)?) -> JSONValue { value.map { .integer(Int64($0)) } ?? .null }
        var limits: [String: JSONValue] = [
            "cpu_millis": number(wanted.resources.cpuMillis), "memory_bytes": number(wanted.resources.memoryBytes),
        ]
        if resources?.requests != nil {
            limits["reserved_cpu_millis"] = number(wanted.resources.reservedCpuMillis)
            limits["reserved_memory_bytes"] = number(wanted.resources.reservedMemoryBytes)
        }
        var fields: [String: JSONValue] = ["image": .text(wanted.image), "resources": .object(limits)]
        fields["command"] = wanted.command.map { .array($0.map(JSONValue.text)) } ?? .null
        fields["environment"] = replacing(deployed.environment, by: wanted.environment)
        do { fields["ports"] = try JSON.decodeExact(JSONValue.self, from: JSON.encode(wanted.ports)) } catch {
            throw Problem(.internal, "cannot encode the ports: \(error)")
        }
        if let replicas { fields["replicas"] = number(replicas) }
        if labels != nil || annotations != nil { fields["labels"] = replacing(deployed.labels, by: wanted.labels) }
        return .object(fields)
    }
}

/// The payload of `project`: the input of `PUT /v1/apps/{name}/project`.
package struct ProjectPayload: Codable, Sendable {
    /// In Base64, this leaves room for the other fields in a payload of 1 MiB.
    package static let archiveBytesMax: Int = 700 << 10

    package var name: String
    package var namespace: String?
    /// The project's folder as a tar archive, which may be compressed with gzip, in Base64.
    package var archive: String
    package var profiles: [String]?
    /// Values for `${NAME}`. They override the project's `.env`.
    package var variables: [String: String]?

    package init(name: String, archive: [UInt8]) {
        (self.name, self.archive) = (name, Data(archive).base64EncodedString())
    }

    package func archiveBytes() throws(Problem) -> [UInt8] {
        guard let data = Data(base64Encoded: archive), (1...Self.archiveBytesMax).contains(data.count) else {
            throw Problem(.invalidSpec, "`archive` must be 1 to \(Self.archiveBytesMax) bytes in Base64")
        }
        return Array(data)
    }
}

/// The payload of `plan` has this field, and those of the command that it plans. `plan` is a type of its own, because a
/// cluster that does not know a field such as `dry_run` would ignore it, and deploy.
package struct PlanPayload: Codable, Sendable {
    package var of: CommandType

    /// - Throws: for a type that has no plan.
    package func planned() throws(Problem) -> CommandType {
        guard of.hasPlan else { throw Problem(.invalidSpec, "`of` must be `deploy`, `project` or `rollback`") }
        return of
    }
}

/// The payload of `delete`, `scale` and `rollback`.
package struct AppPayload: Codable, Sendable {
    package var name: String
    package var namespace: String?
    package var replicas: Int?
    /// The release that a rollback restores; nil for the previous one.
    package var release: Int?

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
