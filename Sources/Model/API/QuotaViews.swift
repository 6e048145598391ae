// SPDX-License-Identifier: Apache-2.0
public import Model

/// How much a namespace may have, and what of it is taken. Names are pinned in docs/reference/api.md.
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
        /// Of all its tasks; nil when they do not say how much they need.
        public var cpuMillis: Int?
        public var memoryBytes: Int64?
    }

    public var namespace: String
    /// Nil for a namespace without a quota.
    public var limits: NamespaceQuota?
    public var used: Used
    /// What has it, by app and service; only for one namespace.
    public var services: [Service]?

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
                app: service.app, service: service.name, tasks: service.tasks,
                cpuMillis: service.cpuMillis.map { _ in alone.cpuMillis },
                memoryBytes: service.memoryBytes.map { _ in alone.memoryBytes })
        }
    }
}
