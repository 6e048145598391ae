// SPDX-License-Identifier: Apache-2.0
public import Model

/// How much a namespace may have, and what of it is taken. Names are pinned in api-routes.md.
public struct QuotaView: Hashable, Codable, Sendable {
    public struct Used: Hashable, Codable, Sendable {
        public var cpuMillis: Int
        public var memoryBytes: Int64
        public var apps: Int
        public var tasks: Int
        public var volumes: Int
    }

    public struct Service: Hashable, Codable, Sendable {
        /// Or the id of a job.
        public var app: String
        public var service: String
        public var tasks: Int
        /// For all its tasks; nil without a reservation or limit.
        public var cpuMillis: Int?
        public var memoryBytes: Int64?
    }

    /// One kind of stored object.
    public struct Stored: Hashable, Codable, Sendable {
        /// The key of its limit in `limits`, such as `configs` or `config_bytes`.
        public var kind: String
        public var used: Int64
        /// The limit that applies, which may be the default; nil when the namespace has none.
        public var limit: Int64?
    }

    public var namespace: String
    /// Nil for a namespace without a quota.
    public var limits: NamespaceQuota?
    public var used: Used
    /// The usage by app and service. Not in lists.
    public var services: [Service]?
    public var stored: [Stored]?

    /// - Parameter limits: nil when no limits apply, not even the defaults.
    public mutating func setStored(_ amounts: [StoredKind: Int64], limits: NamespaceQuota?) {
        let items = StoredKind.allCases.compactMap { kind in
            amounts[kind].map { Stored(kind: kind.rawValue, used: $0, limit: limits?.limit(of: kind)) }
        }
        stored = items.isEmpty ? nil : items
    }

    public init(namespace: String, limits: NamespaceQuota?, use: NamespaceUse, showsServices: Bool) {
        self.namespace = namespace
        self.limits = limits
        used = Used(
            cpuMillis: use.cpuMillis, memoryBytes: use.memoryBytes, apps: use.apps, tasks: use.tasks,
            volumes: use.volumes.count)
        guard showsServices else { return }
        services = use.services.map { service in
            let alone = NamespaceUse(services: [service])
            return Service(
                app: service.app, service: service.name, tasks: alone.tasks,
                cpuMillis: service.cpuMillis != nil || alone.cpuMillis > 0 ? alone.cpuMillis : nil,
                memoryBytes: service.memoryBytes != nil || alone.memoryBytes > 0 ? alone.memoryBytes : nil)
        }
    }
}
