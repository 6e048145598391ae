// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

extension Applier {
    func scaleService(_ change: ScaleService) throws -> Applied.Outcome {
        guard let app = try appRow(change.app), !app.deleting else { return .refused(unknownApp(change.app)) }
        if let problem = try refusal(ofChanging: change.app) { return .refused(problem) }
        guard let service = try serviceRows(change.app).first(where: { $0.name == change.service && !$0.removed })
        else {
            return .refused(Problem(.notFound, "app `\(change.app)` has no service `\(change.service)`"))
        }
        if service.spec.standalone != nil { return .refused(Self.standaloneRefusal(change.app)) }
        if service.spec.isGlobal {
            return .refused(
                Problem(
                    .badRequest,
                    "cannot scale service `\(change.service)` of app `\(change.app)`: it is global and "
                        + "runs one task on every eligible node",
                    hint: "deploy it with --mode replicated, or choose its nodes with --constraint"))
        }
        if service.replicas == change.replicas { return .done(.unchanged) }
        if service.spec.hasReplicaVolumes {
            let volumes = service.spec.volumes(of: ReplicaVolumes.numbers(of: change.replicas))
            if let problem = try refusal(ofUsing: volumes, in: change.app.namespace) { return .refused(problem) }
        }
        try db.run(
            "UPDATE services SET replicas = ?, version = ? WHERE namespace = ? AND app = ? AND name = ?",
            [change.replicas, version, change.app.namespace, change.app.name, change.service])
        noteService(change.app, change.service, .updated)
        var spec = service.spec
        spec.replicas = change.replicas
        try db.run(
            "UPDATE specs SET spec = ? WHERE namespace = ? AND app = ? AND service = ? AND generation = ?",
            [try encodeText(spec), change.app.namespace, change.app.name, change.service, service.generation])
        try touchApp(change.app)
        try recordRelease(change.app, release: app.release)
        try scaleWayBack(change)
        if service.spec.hasReplicaVolumes { try updateVolumeUsers(change.app) }
        touched.apps.insert(change.app)
        return .done(.changed)
    }

    /// Going back from the release that comes in must not undo it.
    private func scaleWayBack(_ change: ScaleService) throws {
        guard let rollout = try currentRollout(change.app), rollout.state == .running, !rollout.rollingBack,
            let previous = rollout.previousRelease
        else { return }
        var services = try releaseServices(change.app, previous)
        for index in services.indices where services[index].name == change.service {
            services[index].replicas = change.replicas
            services[index].spec.replicas = change.replicas
        }
        try db.run(
            "UPDATE releases SET services = ? WHERE namespace = ? AND app = ? AND release = ?",
            [try encodeText(services), change.app.namespace, change.app.name, previous])
    }
}
