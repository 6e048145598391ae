// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
public import Model

/// An operator's decisions about the tasks of a service with per-replica volumes. Load balancing and rollouts follow them.
public struct ServiceRoles: Hashable, Codable, Sendable {
    /// The kind of its feature records, whose names are `NAMESPACE/APP/SERVICE`.
    public static let kind: String = "service_roles"

    /// The only task that gets the service's traffic.
    public var primary: TaskID?
    /// The tasks behind the reader name.
    public var readers: [TaskID]
    /// The tasks that have handed over their duties. Only these stop for an update, a drain or a lower replica count.
    public var released: [TaskID]

    public init(primary: TaskID? = nil, readers: [TaskID] = [], released: [TaskID] = []) {
        self.primary = primary
        self.readers = readers
        self.released = released
    }

    public static func recordName(of service: ServiceRow) -> String {
        "\(service.app.namespace)/\(service.app.name)/\(service.name)"
    }

    static func app(ofRecord name: String) -> ObjectKey? {
        let parts: [Substring] = name.split(separator: "/")
        return parts.count == 3 ? ObjectKey(namespace: String(parts[0]), name: String(parts[1])) : nil
    }
}

extension StateView {
    /// The roles of the services that have an operator, by app and service name.
    public func roles(of services: [ServiceRow]) throws -> [ObjectKey: [String: ServiceRoles]] {
        var found: [ObjectKey: [String: ServiceRoles]] = [:]
        for service in services where service.spec.operatorName != nil {
            let stored: FeatureRecord? = try record(ServiceRoles.kind, ServiceRoles.recordName(of: service))
            found[service.app, default: [:]][service.name] =
                try stored.map { try JSON.decode(ServiceRoles.self, from: Data($0.value.utf8)) } ?? ServiceRoles()
        }
        return found
    }
}
