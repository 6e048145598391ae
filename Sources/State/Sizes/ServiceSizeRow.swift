// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// A service whose CPU and memory are, or were, sized automatically. The size in force is the one in the service's spec.
public struct ServiceSizeRow: Hashable, Sendable {
    public var app: ObjectKey
    public var service: String
    /// JSON that the state machine does not interpret. Nil after the user turned the automatic mode off.
    public var rule: String?
    /// The size that the user deployed last before the last resize.
    public var deployed: Resources?
    /// The result of the last resize.
    public var resized: Resources?
    public var resizedAt: Timestamp?
    /// Why the service does not get the recommended size.
    public var obstacle: String?

    init(row: Row) throws {
        func resources(_ column: String) throws -> Resources? {
            try row.optionalText(column).map { try JSON.decode(Resources.self, from: Data($0.utf8)) }
        }
        app = ObjectKey(namespace: row.text("namespace"), name: row.text("app"))
        service = row.text("service")
        rule = row.optionalText("rule")
        deployed = try resources("deployed")
        resized = try resources("resized")
        resizedAt = row.optionalTime("resized_at")
        obstacle = row.optionalText("obstacle")
    }
}

public struct ChangeServiceSize: Hashable, Codable, Sendable {
    public enum Step: Hashable, Codable, Sendable {
        /// Nil turns the automatic mode off. The size stays.
        case setRule(rule: String?)
        case setObstacle(obstacle: String?)
        case resize(resize: Resize)
    }

    public struct Resize: Hashable, Codable, Sendable {
        /// The command is rejected unless the service still has this rule and this size.
        public var rule: String
        public var from: Resources
        public var to: Resources
        /// True starts a rollout. False changes the size of the tasks that are running.
        public var replacesTasks: Bool
        /// Goes into the timeline.
        public var reason: String

        public init(rule: String, from: Resources, to: Resources, replacesTasks: Bool, reason: String) {
            self.rule = rule
            self.from = from
            self.to = to
            self.replacesTasks = replacesTasks
            self.reason = reason
        }
    }

    public var app: ObjectKey
    public var service: String
    public var step: Step

    public init(app: ObjectKey, service: String, step: Step) {
        self.app = app
        self.service = service
        self.step = step
    }
}

enum ServiceSizeTable {
    static let statements: String = """
        -- Vertical autoscaling: the resources as `deployed` and as `resized`.
        CREATE TABLE IF NOT EXISTS service_sizes (
            namespace TEXT NOT NULL,
            app TEXT NOT NULL,
            service TEXT NOT NULL,
            rule TEXT,
            deployed TEXT,
            resized TEXT,
            resized_at INTEGER,
            obstacle TEXT,
            PRIMARY KEY (namespace, app, service)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables: [(name: String, key: String)] = [("service_sizes", "namespace, app, service")]
}

extension StateView {
    /// - Parameter app: nil for all apps.
    public func serviceSizes(of app: ObjectKey? = nil) throws -> [ServiceSizeRow] {
        guard let app else {
            return try db.rows("SELECT * FROM service_sizes ORDER BY namespace, app, service").map(ServiceSizeRow.init)
        }
        return try db.rows(
            "SELECT * FROM service_sizes WHERE namespace = ? AND app = ? ORDER BY service", [app.namespace, app.name]
        ).map(ServiceSizeRow.init)
    }

    /// The first node on which the running tasks of `service` cannot grow to the reservations of `size`.
    public func nodeWithoutRoom(for service: ServiceRow, resizedTo size: Resources) throws -> NodeRow? {
        let old: Resources = service.spec.resources
        let moreCPU: Int = (size.reservedCpuMillis ?? 0) - (old.reservedCpuMillis ?? 0)
        let moreMemory: Int64 = (size.reservedMemoryBytes ?? 0) - (old.reservedMemoryBytes ?? 0)
        guard moreCPU > 0 || moreMemory > 0 else { return nil }
        let counts: [NodeID: [TaskCountRow]] = Dictionary(grouping: try taskCounts(), by: \.node)
        let reservations: [ObjectKey: [ReservationRow]] = Dictionary(grouping: try reservations(), by: \.app)
        return try nodes().first { node in
            var own: Int = 0
            var cpu: Int = 0
            var memory: Int64 = 0
            for count in counts[node.id] ?? [] {
                if count.app == service.app, count.service == service.name, count.generation == service.generation {
                    own += count.living
                }
                let each: ReservationRow? = reservations[count.app]?.first {
                    $0.service == count.service && $0.generation == count.generation
                }
                cpu += count.living * (each?.cpuMillis ?? 0)
                memory += Int64(count.living) * (each?.memoryBytes ?? 0)
            }
            guard own > 0, node.liveness != .down else { return false }
            if moreCPU > 0, cpu + own * moreCPU > node.cpuMillis { return true }
            return moreMemory > 0 && memory + Int64(own) * moreMemory > node.memoryBytes
        }
    }
}
