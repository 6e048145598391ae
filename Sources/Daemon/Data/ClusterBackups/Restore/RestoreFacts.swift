// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
internal import Backend
internal import Databases
internal import FeatureAPI
internal import Model
internal import Orchestrator
internal import Store

/// Finds out what has become of the objects of a restore.
struct RestoreFacts {
    let backend: NodeBackend
    let webRoutes: WebRoutes
    let record: RestoreRecord

    /// It also advances the restores of the databases whose services were started.
    func of(_ parts: [RestorePart]) async throws -> [String: RestorePlan.Fact] {
        let open: [RestorePart] = parts.filter { !$0.isOver }
        var facts: [String: RestorePlan.Fact] = try await backend.state.read { view in
            let databases: [DatabaseSummary] = try DatabaseSummary.all(view)
            var facts: [String: RestorePlan.Fact] = [:]
            for part in open {
                switch part.item.kind {
                case .image: break
                case .app: if try view.app(part.key)?.deleting != false { facts[part.id] = .gone }
                case .volume:
                    facts[part.id] =
                        try part.directory.map { try DirectoryRestore.fact(of: part.item.name, $0, view) }
                        ?? Self.fact(ofVolume: part.key, databases, view)
                case .database:
                    facts[part.id] =
                        databases.first { $0.key == part.key }.map { $0.isLost ? .lost(nil) : .present(nil) } ?? .gone
                }
            }
            return facts
        }
        for part in open where facts[part.id] != .gone {
            if part.app?.isStarted == true { facts[part.id] = try await fact(ofApp: part.key) }
            if let database = part.database, part.item.state == .running {
                facts[part.id] = try await advance(part, database, isLost: facts[part.id] == .lost(nil))
            }
        }
        let ready: [ObjectKey] = open.filter { facts[$0.id] == .ready }.map(\.key)
        guard !ready.isEmpty, let node = try await ReleaseCall.nodeBehind(ready, backend) else { return facts }
        let late: Reason = Reason(
            .waiting, "node `\(node)` does not serve it yet", hint: "run `hivemind why node \(node)`")
        return facts.mapValues { $0 == .ready ? .incomplete(late) : $0 }
    }

    static func fact(ofVolume key: ObjectKey, _ databases: [DatabaseSummary], _ view: StateView) throws
        -> RestorePlan.Fact
    {
        let database: DatabaseSummary? = databases.first { $0.volumes.contains(key) }
        // A user may have restored the database from another source, or started it empty.
        if database?.isLost == false { return .present(nil) }
        guard let volume = try view.volume(key), !volume.deleting else { return database == nil ? .gone : .lost(nil) }
        return try volume.node == nil || view.loss(of: volume) != nil ? .lost(nil) : .present(nil)
    }

    private func fact(ofApp key: ObjectKey) async throws -> RestorePlan.Fact {
        let app: AppView = try await Apps(backend).app(key)
        let reason: Reason = app.reason ?? Reason(.waiting, "its replicas are not ready")
        let why: Hint = "run `hivemind why \(key.argument)`"
        let cause: Reason = Reason(reason.code, reason.message, advice: reason.advice ?? why)
        switch app.status {
        case .stopped: return .stopped
        case .deleting: return .gone
        case .completed, .asleep: return .ready
        case .degraded, .deploying, .failed:
            let serves: Bool = app.services.allSatisfy {
                $0.stopped == true || $0.replicas.ready > 0 || $0.replicas.expected == 0
            }
            if !serves, let label = try await backend.state.read({ try Self.missingLabel(of: key, $0) }) {
                return .unlabeled(label)
            }
            guard serves else { return .unavailable(cause) }
            return .incomplete(
                Reason(cause.code, "not all of its replicas are ready: \(cause.message)", advice: cause.advice))
        case .running:
            let routes: [WebRouteView] = try await webRoutes.webRoutes(leadingTo: key)
            guard let route = routes.first(where: { $0.state != .ready }) else { return .ready }
            let text: String = "route \(route.url) is not served: \(route.reason?.message ?? route.state.rawValue)"
            return .incomplete(Reason(.networkFailed, text, advice: route.reason?.advice ?? why))
        }
    }

    /// A service with a volume needs the label on that volume's node.
    static func missingLabel(of app: ObjectKey, _ view: StateView) throws -> Reason? {
        let nodes: [NodeRow] = try view.nodes().filter { $0.liveness == .ready && $0.availability == .active }
        let stopped: Set<String> = try view.stoppedServices(of: app)
        var commands: Set<String> = []
        for service in try view.services(of: app) where !service.removed && !stopped.contains(service.name) {
            let homes: [NodeID] = try service.spec.volumes(of: ReplicaVolumes.numbers(of: service.replicas)).compactMap
            {
                try view.volume(app.sibling($0))?.node
            }
            let rules: [PlacementConstraint] = (service.spec.placement?.constraints ?? []).compactMap {
                PlacementConstraint($0)
            }
            let gaps: [(node: String, labels: [String])] = nodes.filter { homes.isEmpty || homes.contains($0.id) }.map {
                node in
                let labels: [String] = rules.compactMap { rule in
                    guard rule.isEqual, case .label(let name) = rule.field, node.labels[name] != rule.value else {
                        return nil
                    }
                    return "\(name)=\(rule.value)"
                }
                return (node.name, labels)
            }
            guard let gap = gaps.min(by: { $0.labels.count < $1.labels.count }), !gap.labels.isEmpty else { continue }
            // Plain command: it is part of the message.
            commands.insert("`hivemind node label \(gap.node) \(gap.labels.joined(separator: " "))`")
        }
        guard !commands.isEmpty else { return nil }
        return Reason(
            .constraintUnmet,
            "it needs a node label, and starts when you run \(commands.sorted().joined(separator: " and "))")
    }

    private func advance(_ part: RestorePart, _ database: RestorePart.Database, isLost: Bool) async throws
        -> RestorePlan.Fact
    {
        let key: ObjectKey = part.key
        let app: AppView = try await Apps(backend).app(key.sibling(database.app))
        if isLost, let service = app.services.first(where: { $0.name == database.service }),
            service.replicas.running == 0
        {
            return .lost(service.reason ?? app.reason)
        }
        let place: String = record.target.databasePlace(database.sourceNamespace, id: database.sourceId)
        let source: DatabaseControl.Source =
            database.usesOwnBucket
            ? .ownBucket
            : database.isVolumeCopy
                ? .volumeCopy : .cluster(DatabaseRepository(url: place, bucket: .ofCluster, authority: nil))
        let restore: FixAction = FixAction(.databaseRestore, key, needsInput: true)
        var hint: Hint = "for an earlier state add --to-time TIME; `\(restore)` restores it from another bucket "
        hint.append("with --from, and with --empty starts it without data")
        do {
            switch try await DatabaseControl(backend).restore(
                key, from: source, until: source == .volumeCopy ? nil : record.toTime, retries: database.retries)
            {
            case .running(let words): return isLost ? .restoring(words) : .incomplete(Reason(.replicasPerNode, words))
            case .failed(let text): return .failed(Reason(.volumeFailed, text, advice: hint))
            case .done(let result): return .present(result?.reachedAt)
            }
        } catch let problem as Problem where !problem.isTransient { return .lost(Reason(restoreFailure: problem)) }
    }
}
