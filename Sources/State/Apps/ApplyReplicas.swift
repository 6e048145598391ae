// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model
internal import Raft

/// Which one of its service each task is.
extension Applier {
    func recordReplica(_ number: Int, of task: TaskID) throws {
        try db.run("INSERT INTO task_replicas VALUES (?, ?)", [task.raw, number])
    }

    /// As the command finds them.
    func replicaNumbers(of service: ServiceRow) throws -> ReplicaNumbers {
        let rows = try db.rows(
            """
            SELECT r.replica, t.node, t.goal = 'run' AS wanted, t.state NOT IN ('stopped', 'failed') AS living,
                t.generation != ? OR t.moving = 1 OR coalesce(n.availability = 'drained', 1) AS replaced
            FROM tasks t JOIN task_replicas r ON r.task = t.id LEFT JOIN nodes n ON n.id = t.node
            WHERE t.namespace = ? AND t.app = ? AND t.service = ? ORDER BY t.sequence, t.id
            """, [service.generation, service.app.namespace, service.app.name, service.name])
        var numbers = ReplicaNumbers(service)
        for row in rows {
            numbers.note(
                row.integer("replica"), on: NodeID(row.text("node")), isWanted: row.flag("wanted"),
                isLiving: row.flag("living"), isReplaced: row.flag("replaced"))
        }
        return numbers
    }

    /// The number of a node in a global service with volumes: that of the volumes it has, else the first one that no node has.
    func nodeNumber(of service: ServiceRow, on node: NodeID) throws -> Int {
        let rows = try db.rows(
            "SELECT name, node FROM volumes WHERE namespace = ? AND node IS NOT NULL ORDER BY name",
            [service.app.namespace])
        let here: [String] = rows.filter { $0.text("node") == node.raw }.map { $0.text("name") }
        let own: [Int] = service.spec.replicaNumbers(among: here)
        // A node may have several, such as after a restore. It keeps the one that it used last.
        if own.count > 1, let last = try replicaNumbers(of: service).last[node], own.contains(last) { return last }
        let taken: Set<Int> = Set(service.spec.replicaNumbers(among: rows.map { $0.text("name") }))
        return own.first ?? (1...taken.count + 1).first { !taken.contains($0) } ?? 1
    }

    /// The numbers whose volumes a service needs. Those of a global service exist already, on nodes of the cluster.
    func volumeNumbers(of spec: ServiceSpec, replicas: Int, in namespace: String) throws -> [Int] {
        guard spec.hasNodeVolumes else { return Array(ReplicaVolumes.numbers(of: replicas)) }
        let rows = try db.rows(
            """
            SELECT name FROM volumes WHERE namespace = ? AND deleting = 0 AND node IN (SELECT id FROM nodes)
            ORDER BY name
            """, [namespace])
        return spec.replicaNumbers(among: rows.map { $0.text("name") })
    }

    /// Whether all of these volumes are on a node, or nowhere yet, and none of them is about to go.
    func canMount(_ volumes: [String], in namespace: String, on node: NodeID) throws -> Bool {
        try volumes.allSatisfy { name in
            try db.row(
                "SELECT 1 FROM volumes WHERE namespace = ? AND name = ? AND (deleting = 1 OR node != ?)",
                [namespace, name, node.raw]) == nil
        }
    }
}

/// Numbers the replicas of one service: a new task gets the smallest number that is free, or that of the one it replaces.
struct ReplicaNumbers {
    private let isGlobal: Bool
    private let replicas: Int
    private let hasVolumes: Bool
    /// Of tasks that are wanted, with the node of the youngest.
    private var wanted: [Int: NodeID] = [:]
    /// Those of them that nobody is to replace.
    private var kept: Set<Int> = []
    /// Of tasks that have not ended, per node.
    private var living: [NodeID: Set<Int>] = [:]
    /// Of tasks that others are to replace, oldest first.
    private var replaced: [Int] = []
    /// Of the youngest task of each node, ended ones too.
    private(set) var last: [NodeID: Int] = [:]
    /// Nothing below is free.
    private var free = 1
    private var nextReplaced = 0

    init(_ service: ServiceRow) {
        isGlobal = service.spec.isGlobal
        replicas = service.replicas
        hasVolumes = service.spec.hasReplicaVolumes
    }

    /// To be told of all tasks, oldest first.
    mutating func note(_ number: Int, on node: NodeID, isWanted: Bool, isLiving: Bool, isReplaced: Bool) {
        last[node] = number
        if isLiving { living[node, default: []].insert(number) }
        guard isWanted else { return }
        wanted[number] = node
        if isReplaced { replaced.append(number) } else { kept.insert(number) }
    }

    /// - Returns: nil when the number that was asked for is not to be had: nothing may be placed then.
    mutating func take(for task: NewTask) -> Int? {
        guard let number = hasVolumes || task.replica != nil ? asked(task) : chosen(task) else { return nil }
        note(number, on: task.node, isWanted: true, isLiving: true, isReplaced: false)
        return number
    }

    /// Its volume is written by one task at a time. Who ended on another node wrote another volume.
    private func asked(_ task: NewTask) -> Int? {
        guard let number = task.replica, number > 0, number <= replicas, wanted[number] == nil,
            living[task.node]?.contains(number) != true || Planted.isActive(.replicaNotAwaited)
        else { return nil }
        return number
    }

    private mutating func chosen(_ task: NewTask) -> Int {
        // A global service numbers its nodes.
        if isGlobal, let number = last[task.node], wanted[number] ?? task.node == task.node { return number }
        while wanted[free] != nil { free += 1 }
        if isGlobal || free <= replicas { return free }
        while nextReplaced < replaced.count {
            if !kept.contains(replaced[nextReplaced]) { return replaced[nextReplaced] }
            nextReplaced += 1
        }
        return free
    }
}
