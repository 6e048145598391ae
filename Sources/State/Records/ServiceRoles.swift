// SPDX-License-Identifier: Apache-2.0
public import Model

/// An operator's decisions about the tasks of a service with per-replica volumes. Load balancing and rollouts follow them.
public struct ServiceRoles: Hashable, Codable, Sendable {
    /// By app and service: the primary and the readers.
    public static let records: RecordType<ObjectPart, ServiceRoles> = RecordType("service_roles", coding: .snakeCase)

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

}

extension StateView {
    /// The roles of the services that have an operator, by app and service name.
    public func roles(of services: [ServiceRow]) throws -> [ObjectKey: [String: ServiceRoles]] {
        var found: [ObjectKey: [String: ServiceRoles]] = [:]
        for service in services where service.spec.operatorName != nil {
            // Unreadable roles stop this service's traffic until its operator writes them again. Other services continue.
            let key = ObjectPart(service.app, service.name)
            let stored = try list(ServiceRoles.records, prefix: key.recordName).first { $0.key == key }
            found[service.app, default: [:]][service.name] = stored?.value ?? ServiceRoles()
        }
        return found
    }
}
