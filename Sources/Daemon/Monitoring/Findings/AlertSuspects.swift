// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Raft
internal import Store

/// Lists the alerts that would explain an alert, if they exist. It is valid during one read of the state.
struct AlertSuspects {
    /// The part of a standby's record that names the node with the copy.
    private struct Standby: Hashable, Codable, Sendable {
        static let records: RecordType<ObjectKey, Standby> = RecordType(
            FeatureRecord.standbyKind, coding: .snakeCase)

        var target: NodeID?
    }

    /// The apps whose calls are followed for one alert.
    private static let callersMax: Int = 8

    /// The IDs that the alerts of the silent nodes have, or will have.
    let silentNodes: Set<String>
    private let state: StateView
    private let nodes: [NodeRow]
    private var pictures: [ObjectKey: AppPicture?] = [:]

    init(_ state: StateView) throws {
        self.state = state
        nodes = try state.nodes()
        // A node is recorded as down up to one round before its alert begins.
        let isWatched: Bool = try !state.alertRulesOff().contains(AlertRule.nodeDown.rawValue)
        silentNodes = Set(nodes.filter { isWatched && $0.liveness != .ready }.map(Self.id))
    }

    /// - Returns: the IDs of alerts, the deepest cause first.
    mutating func of(_ alert: Alert) throws -> [String] {
        let key = ObjectKey(namespace: alert.namespace, name: alert.name)
        switch (AlertRule(rawValue: alert.rule), alert.kind) {
        case (.quorumAtRisk, _):
            let membership = try state.meta().configuration.membership
            return nodes.filter { membership.isVoter($0.member) }.map(Self.id)
        case (.standbyStale, _):
            return try ofVolume(key) + ofNode(try state.get(Standby.records, key)?.value.target)
        case (.volumeLost, _), (.backupFailed, "volume"), (.backupOverdue, "volume"), (.backupStopped, "volume"):
            return try ofVolume(key)
        case (.scheduleFailed, _), (.scheduleHeld, _):
            let volumes: [String] = try state.cron(key)?.spec.service.volumes(of: [1]) ?? []
            return try volumes.flatMap { try ofVolume(key.sibling($0)) }
        case (.databaseDegraded, _):
            return try state.services(namespace: key.namespace).filter { service in
                service.spec.operatorName != nil
                    && key.name == (service.name == service.app.name ? "" : "\(service.app.name)-") + service.name
            }.flatMap(ofVolumes)
        case (.appShort, _), (.crashLoop, _), (.routeErrors, _):
            return try ofApp(key, crashes: alert.rule == AlertRule.crashLoop.rawValue)
        default: return []
        }
    }

    /// The services without a ready replica that mount a lost volume.
    mutating func downServices(behind alert: Alert) throws -> [Finding.Object] {
        let key = ObjectKey(namespace: alert.namespace, name: alert.name)
        guard alert.rule == AlertRule.volumeLost.rawValue, let volume = try state.volume(key) else { return [] }
        let apps: [AppPicture] = try volume.users.compactMap {
            try picture(key.sibling($0))
        }
        return apps.flatMap { app in
            running(in: app).filter { $0.mounts(key.name) && app.isDown($0.name) }.map { app.object(service: $0.name) }
        }
    }

    /// - Parameter crashes: a node that took some replicas with it does not explain why the others crash.
    private mutating func ofApp(_ key: ObjectKey, crashes: Bool) throws -> [String] {
        guard let app: AppPicture = try picture(key) else { return [] }
        // A replicated database serves without one of its nodes, so it only explains that the app is short.
        let troubled: [ServiceRow] = running(in: app).filter {
            !crashes || app.isDown($0.name) || isRecovering($0, in: app)
        }
        var suspects: [String] = try troubled.flatMap(ofVolumes)
        for (other, service) in try needed(by: app) {
            if other.isDown(service.name) || isRecovering(service, in: other) { suspects += try ofVolumes(service) }
            guard other.isDown(service.name) else { continue }
            suspects += [AlertRule.outOfMemory, .crashLoop].map { Self.id($0, other.app.key) }
            suspects += ofTasks(of: service, in: other) + [Self.id(.appShort, other.app.key)]
        }
        suspects += [AlertRule.outOfMemory, .crashLoop].map { Self.id($0, key) }
        guard !crashes else { return suspects }
        let short: [ServiceRow] = running(in: app).filter { isShort($0, in: app) }
        return suspects + short.flatMap { ofTasks(of: $0, in: app) } + [Self.id(.appShort, key)]
    }

    /// The services of other apps that this one calls, also through others: a proxy calls a server, which calls a database.
    private mutating func needed(by first: AppPicture) throws -> [(app: AppPicture, service: ServiceRow)] {
        var found: [(app: AppPicture, service: ServiceRow)] = []
        var apps: [AppPicture] = [first]
        for place in 0..<Self.callersMax where place < apps.count {
            for callee in try Callees.of(apps[place], state) where callee.app != first.app.key {
                guard let app: AppPicture = try picture(callee.app) else { continue }
                found += running(in: app).filter { $0.name == callee.calleeService }.map { (app, $0) }
                if !apps.contains(where: { $0.app.key == callee.app }) { apps.append(app) }
            }
        }
        return found
    }

    private func ofTasks(of service: ServiceRow, in app: AppPicture) -> [String] {
        app.tasks.filter { $0.service == service.name && $0.endedAt == nil }.flatMap { ofNode($0.node) }
    }

    /// All its nodes respond, so an alert about one of them is about to end, and so is what it caused.
    private func isRecovering(_ service: ServiceRow, in app: AppPicture) -> Bool {
        !app.tasks.contains { $0.service == service.name && $0.goal == .run && app.silent[$0.node] != nil }
            && !isShort(service, in: app)
    }

    private func isShort(_ service: ServiceRow, in app: AppPicture) -> Bool {
        let ready: Int = app.tasks.count {
            $0.service == service.name && $0.goal == .run
                && ($0.hasEndedWell || $0.status.ready && app.silent[$0.node] == nil)
        }
        return ready < service.replicas
    }

    private func running(in app: AppPicture) -> [ServiceRow] {
        app.isStopped ? [] : app.services.filter { !$0.removed && !app.stoppedServices.contains($0.name) }
    }

    private func ofVolumes(_ service: ServiceRow) throws -> [String] {
        try service.spec.volumes(of: ReplicaVolumes.numbers(of: service.replicas)).flatMap {
            try ofVolume(service.app.sibling($0))
        }
    }

    private func ofVolume(_ key: ObjectKey) throws -> [String] {
        ofNode(try state.volume(key)?.node) + [Self.id(.volumeLost, key)]
    }

    private func ofNode(_ id: NodeID?) -> [String] { nodes.filter { $0.id == id }.map(Self.id) }

    private mutating func picture(_ key: ObjectKey) throws -> AppPicture? {
        if let known: AppPicture? = pictures[key] { return known }
        let picture: AppPicture? = try AppPicture(state, key, nodes: nodes)
        pictures[key] = .some(picture)
        return picture
    }

    private static func id(_ node: NodeRow) -> String { "\(AlertRule.nodeDown.rawValue)/\(node.name)" }

    private static func id(_ rule: AlertRule, _ key: ObjectKey) -> String {
        "\(rule.rawValue)/\(key.namespace)/\(key.name)"
    }
}
