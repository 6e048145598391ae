// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
public import Model

/// The devices that a node has now, in place of those it told of before.
public struct RecordDevices: Hashable, Codable, Sendable {
    /// More than the cards of any machine, and the parts they can be divided into.
    public static let devicesMax = 500

    public var node: NodeID
    public var devices: [NodeDevice]
    /// Its kind of machine, as `linux/amd64`; nil leaves what is known.
    public var platform: String?

    public init(node: NodeID, devices: [NodeDevice], platform: String? = nil) {
        self.platform = platform
        self.node = node
        self.devices = devices
    }
}

/// A device that a task has which has not ended.
public struct HeldDevice: Hashable, Sendable {
    /// By the name it was given by.
    public var device: String
    public var node: NodeID
    public var task: TaskID
    public var app: ObjectKey
    public var service: String
    public var generation: Int
}

enum DeviceTables {
    static let statements = """
        CREATE TABLE IF NOT EXISTS node_devices (
            node TEXT NOT NULL,
            device TEXT NOT NULL,
            aliases TEXT,
            model TEXT,
            memory_bytes INTEGER,
            PRIMARY KEY (node, device)
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE IF NOT EXISTS node_platforms (
            node TEXT NOT NULL PRIMARY KEY,
            platform TEXT NOT NULL
        ) STRICT, WITHOUT ROWID;

        CREATE TABLE IF NOT EXISTS task_devices (
            task TEXT NOT NULL,
            device TEXT NOT NULL,
            PRIMARY KEY (task, device)
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [
        ("node_devices", "node, device"), ("node_platforms", "node"), ("task_devices", "task, device"),
    ]
}

extension StateView {
    /// The same nodes, with the platforms they have told of.
    func withPlatforms(_ nodes: [NodeRow]) throws -> [NodeRow] {
        guard !nodes.isEmpty else { return nodes }
        let rows =
            try nodes.count == 1
            ? db.rows("SELECT * FROM node_platforms WHERE node = ?", [nodes[0].id.raw])
            : db.rows("SELECT * FROM node_platforms ORDER BY node")
        var platforms: [String: String] = [:]
        for row in rows { platforms[row.text("node")] = row.text("platform") }
        return nodes.map { node in
            var node = node
            node.platform = platforms[node.id.raw]
            return node
        }
    }

    /// What nodes have, in the order it is given out; nodes without any are left out.
    public func devices(of node: NodeID? = nil) throws -> [NodeID: [NodeDevice]] {
        let rows = try db.rows(
            "SELECT * FROM node_devices WHERE ?1 IS NULL OR node = ?1 ORDER BY node, device", [node?.raw])
        return try Dictionary(grouping: rows) { NodeID($0.text("node")) }.mapValues { rows in
            try rows.map { row in
                NodeDevice(
                    name: row.text("device"),
                    aliases: try row.optionalText("aliases").map {
                        try JSON.decode([String].self, from: Data($0.utf8))
                    }, model: row.optionalText("model"), memoryBytes: row["memory_bytes"])
            }.sorted()
        }
    }

    /// What tasks have that have not ended: of one app, of one node, or of all.
    public func heldDevices(of app: ObjectKey? = nil, on node: NodeID? = nil) throws -> [HeldDevice] {
        // Few tasks have devices: those are looked up, and not the other way around.
        return try db.rows(
            """
            SELECT d.device, d.task, t.node, t.namespace, t.app, t.service, t.generation
            FROM task_devices d CROSS JOIN tasks t ON t.id = d.task
            WHERE t.state NOT IN ('stopped', 'failed') AND (?1 IS NULL OR t.namespace = ?1 AND t.app = ?2)
                AND (?3 IS NULL OR t.node = ?3)
            ORDER BY t.node, d.device, d.task
            """, [app?.namespace, app?.name, node?.raw]
        ).map { row in
            HeldDevice(
                device: row.text("device"), node: NodeID(row.text("node")), task: TaskID(row.text("task")),
                app: ObjectKey(namespace: row.text("namespace"), name: row.text("app")), service: row.text("service"),
                generation: row.integer("generation"))
        }
    }

    /// Apps with tasks that ended to lend their devices to a job.
    public func lendingApps() throws -> [ObjectKey] {
        try db.rows(
            """
            SELECT DISTINCT t.namespace, t.app FROM task_devices d CROSS JOIN tasks t ON t.id = d.task
            WHERE t.goal = 'stop' AND t.reason_code = ? ORDER BY t.namespace, t.app
            """, [Reason.Code.deviceLent.rawValue]
        ).map { ObjectKey(namespace: $0.text("namespace"), name: $0.text("app")) }
    }

    /// What tasks have that their nodes do not have any more.
    public func goneDevices(on node: NodeID? = nil) throws -> [HeldDevice] {
        let held = try heldDevices(on: node)
        guard !held.isEmpty else { return [] }
        let there = try devices(of: node).mapValues { Set($0.flatMap(\.names)) }
        return held.filter { there[$0.node]?.contains($0.device) != true }
    }
}
