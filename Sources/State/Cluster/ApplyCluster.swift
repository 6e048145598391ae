// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model
internal import Raft

// What holds for the whole cluster.
extension Applier {
    func initializeCluster(_ change: InitializeCluster) throws -> Applied.Outcome {
        let meta = try StateMachine.meta(db)
        guard meta.clusterID.isEmpty else { return .done(.unchanged) }
        let level: FeatureLevel? = change.level.flatMap(FeatureLevel.init(rawValue:))
        // This node would apply the following entries at another level than the other members did.
        guard level != nil || meta.configuration.membership.members.count < 2 else {
            throw StateMachine.Failure(
                description: "another version started this cluster's log, so this one cannot apply it from the first "
                    + "entry; run the version of the other nodes here until this node has caught up")
        }
        try db.run(
            "UPDATE meta SET cluster_id = ?, container_range = ?, virtual_range = ? WHERE id = 1",
            [change.clusterID, change.ranges.containers.description, change.ranges.virtual.description])
        note(.cluster, "", "membership", .created, version: meta.configuration.index)
        if let level, level > meta.level { try raise() }
        return .done(.created)
    }

    func setCluster(_ change: SetCluster) throws -> Applied.Outcome {
        let meta = try StateMachine.meta(db)
        guard let milliseconds = change.downAfterMilliseconds, milliseconds != meta.downAfterMilliseconds else {
            return .done(.unchanged)
        }
        guard MetaRow.downAfterRange.contains(milliseconds) else {
            return .refused(
                Problem(
                    .badRequest,
                    "invalid node down timeout: \(milliseconds) ms",
                    hint: "specify a value between 3 seconds and 1 hour"))
        }
        try db.run("UPDATE meta SET down_after_ms = ? WHERE id = 1", [milliseconds])
        return .done(.changed)
    }

    func succeedCluster(_ change: SucceedCluster) throws -> Applied.Outcome {
        // The same outcome everywhere: where it was decided offline, the state says it already, but for the time. Each
        // of its nodes says it again.
        let meta = try StateMachine.meta(db)
        let isKnown = (meta.clusterID, meta.previousClusterID) == (change.clusterID, change.previousClusterID)
        guard !isKnown || meta.succeededAt.milliseconds == 0 else { return .done(.unchanged) }
        try db.run(
            "UPDATE meta SET cluster_id = ?, previous_cluster_id = ?, succeeded_at = ? WHERE id = 1",
            [change.clusterID, change.previousClusterID, now.milliseconds])
        return .done(.changed)
    }

    // MARK: - Feature level

    func raiseLevel(_ change: RaiseLevel) throws -> Applied.Outcome {
        let view = StateView(db: db)
        let meta = try view.meta()
        guard change.level > meta.level else { return .done(.unchanged) }
        // Judged here, at one position of the log: a node that is let in at the same time is seen, or sees the new level.
        let behind = change.level.oldNodes(among: try view.nodes(), meta.configuration.membership)
        guard behind.isEmpty else { return .refused(LevelGap(change.level, since: meta.level, behind).problem) }
        try raise()
        return .done(.changed)
    }

    private func raise() throws {
        try Schema.raise(self)
        touched.nodes = true
        // What a level adds to them is new to their nodes.
        let living = "SELECT id FROM tasks WHERE state NOT IN ('stopped', 'failed') ORDER BY id"
        touched.tasks = Set(try db.rows(living).map { TaskID($0.text("id")) })
    }

    // MARK: - Network

    func setNetwork(_ change: SetNetwork) throws -> Applied.Outcome {
        let view = StateView(db: db)
        let meta = try view.meta()
        var isChanged = false
        if let port = change.overlayPort, port != (try view.settings()).overlayPort {
            if let refusal = try view.settings().refusalWhileEncrypting { return .refused(refusal) }
            if let refusal = try refusal(ofOverlayPort: port) { return .refused(refusal) }
            try db.run(
                "INSERT INTO settings VALUES ('overlay_port', ?) ON CONFLICT (name) DO UPDATE SET value = excluded.value",
                ["\(port)"])
            isChanged = true
        }
        if let isEncrypted = change.isEncrypted, isEncrypted != (try view.settings()).isEncrypted {
            if let refusal = try encrypt(isEncrypted, view) { return .refused(refusal) }
            isChanged = true
        }
        if let step = change.encryptionStep, step.stage != (try view.settings()).encryptionStage {
            if let refusal = try take(step, view) { return .refused(refusal) }
            isChanged = true
        }
        if let ranges = change.ranges, ranges != meta.ranges {
            if let refusal = try move(to: ranges, view) { return .refused(refusal) }
            isChanged = true
        }
        guard isChanged else { return .done(.unchanged) }
        touched.nodes = true
        return .done(.changed)
    }

    private func encrypt(_ isEncrypted: Bool, _ view: StateView) throws -> Problem? {
        if let refusal = try view.settings().refusalWhileEncrypting { return refusal }
        let count = try view.nodes().count
        guard count < 2 else {
            return Problem(
                .conflict,
                "cannot change traffic encryption after other nodes have joined: the cluster has "
                    + "\(count) nodes",
                hint: "enable it before other nodes join: hivemind cluster init --encrypt")
        }
        guard isEncrypted else {
            try db.run("DELETE FROM settings WHERE name = 'encryption'")
            return nil
        }
        if let refusal = try refusal(ofOverlayPort: StandardPorts.encrypted) { return refusal }
        try db.run("INSERT INTO settings VALUES ('encryption', 'wireguard')")
        return nil
    }

    func refusal(ofOverlayPort port: UInt16) throws -> Problem? {
        guard port > 0 else {
            return Problem(
                .badRequest, "invalid overlay port 0", hint: "for example 4790")
        }
        if try StateView(db: db).settings().nodePorts.contains(port) {
            return Problem(
                .portConflict,
                "UDP port \(port) is reserved for other traffic between nodes",
                hint: "choose another overlay port")
        }
        let owner = try db.row(
            """
            SELECT app, service FROM published_ports WHERE protocol = 'udp' AND host_port = ?1
            UNION ALL SELECT app, service FROM host_ports WHERE protocol = 'udp' AND host_port = ?1
            ORDER BY app, service LIMIT 1
            """, [Int(port)])
        return owner.map {
            Problem(
                .portConflict,
                "UDP port \(port) is published by service `\($0.text("service"))` of `\($0.text("app"))`",
                hint: "choose another port")
        }
    }

    /// The only node's subnet becomes the first of the new range.
    private func move(to ranges: AddressRanges, _ view: StateView) throws -> Problem? {
        if let fault = ranges.fault { return Problem(.badRequest, fault, hint: "for example 10.210.0.0/16") }
        let nodes = try view.nodes()
        guard nodes.count == 1, var node = nodes.first else {
            return Problem(
                .conflict,
                "cannot change the address ranges after other nodes have joined: the cluster has "
                    + "\(nodes.count) nodes")
        }
        if let app = try view.apps().first {
            return Problem(
                .conflict,
                "cannot change the address ranges while apps exist, such as `\(app.key.name)`",
                hint: "delete all apps first; run `hivemind app ls` to list them")
        }
        try db.run(
            "UPDATE meta SET container_range = ?, virtual_range = ? WHERE id = 1",
            [ranges.containers.description, ranges.virtual.description])
        try db.run("DELETE FROM addresses")
        node.subnet = ranges.firstSubnet
        _ = try write(node, .updated)
        return nil
    }
}
