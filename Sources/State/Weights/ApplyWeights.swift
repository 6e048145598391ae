// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import GRDB
internal import Model

/// Files of models: one volume gets them from their hub, the others from that one.
extension Applier {
    /// All replicas of a service at most.
    static let placesMax = 100

    func putWeights(_ change: PutWeights) throws -> Applied.Outcome {
        return try notingInstallation(of: change.weights) { try put(change) }
    }

    private func put(_ change: PutWeights) throws -> Applied.Outcome {
        let (key, view) = (change.weights, StateView(db: db))
        if let known = try view.weights(key) { return try retry(known, change) }
        let count = try db.rows("SELECT name FROM weights").count
        guard try allowsAnother(.models, used: count, in: key.namespace, rows: "weights WHERE 1") else {
            return .refused(
                Problem(
                    .conflict,
                    "limit of \(count) models reached",
                    hint: "delete unused models: hivemind model prune\(key.namespaceFlag)"
                ))
        }
        guard (1...Self.placesMax).contains(change.places.count),
            Set(change.places.map(\.volume)).count == change.places.count
        else {
            return .refused(
                Problem(
                    .badRequest,
                    "a model must have 1 to \(Self.placesMax) volumes"))
        }
        for place in change.places {
            guard try view.node(place.node) != nil else { return .refused(Self.noNode(place.node)) }
            guard try view.volume(key.sibling(place.volume)) == nil else {
                return .refused(
                    Problem(
                        .conflict,
                        "volume `\(place.volume)` already exists",
                        hint: "choose another name with --name, or delete the volume: hivemind volume delete "
                            + "\(place.volume)\(key.namespaceFlag)"))
            }
        }
        let files = String(decoding: try JSON.encodeExact(change.files), as: UTF8.self)
        try db.run(
            "INSERT INTO weights VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)",
            [
                key.namespace, key.name, change.source.model, change.source.endpoint, change.source.revision,
                change.source.commit, files, version, now.milliseconds,
            ])
        for (index, place) in change.places.enumerated() {
            _ = try putVolume(
                PutVolume(volume: key.sibling(place.volume), node: place.node))
            try db.run(
                """
                INSERT INTO weights_volumes (namespace, volume, weights, place, phase, changed_at)
                VALUES (?, ?, ?, ?, 'waiting', ?)
                """,
                [key.namespace, place.volume, key.name, index, now.milliseconds])
        }
        try keep(change.sealedToken, of: key)
        try settleWeights(key)
        return .done(.created)
    }

    /// What is there stays, also in a volume that is not whole.
    private func retry(_ known: WeightsRow, _ change: PutWeights) throws -> Applied.Outcome {
        let key = known.key
        guard known.source.model == change.source.model, known.source.commit == change.source.commit,
            known.files == change.files
        else {
            return .refused(
                Problem(
                    .conflict,
                    "model `\(key)` already exists: \(known.source.model) at "
                        + "\(known.source.commit.prefix(12)), with \(plural(known.files.count, "file"))",
                    hint:
                        "choose another name with --name, or remove it first: hivemind model uninstall "
                        + key.argument
                ))
        }
        guard known.volumes.contains(where: { $0.phase == .failed }) else { return .done(.unchanged) }
        for volume in known.volumes {
            guard let node = volume.node, try StateView(db: db).node(node) != nil else {
                return .refused(
                    Problem(
                        .conflict, "the node of volume `\(volume.key)` was removed, or the volume is being deleted",
                        hint: "delete the volume, then install the model again: hivemind volume delete "
                            + volume.key.argument))
            }
        }
        for volume in known.volumes where volume.phase == .failed { try set(volume.key, .waiting, nil) }
        try db.run(
            "UPDATE weights SET version = ?, endpoint = ?, revision = ? WHERE namespace = ? AND name = ?",
            [version, change.source.endpoint, change.source.revision, key.namespace, key.name])
        try keep(change.sealedToken, of: key)
        try settleWeights(key)
        return .done(.changed)
    }

    private func keep(_ sealedToken: String?, of key: ObjectKey) throws {
        try db.run("DELETE FROM hub_tokens WHERE namespace = ? AND weights = ?", [key.namespace, key.name])
        guard let sealedToken else { return }
        try db.run("INSERT INTO hub_tokens VALUES (?, ?, ?)", [key.namespace, key.name, sealedToken])
    }

    func changeWeights(_ change: ChangeWeights) throws -> Applied.Outcome {
        let volumes = try StateView(db: db).weightsVolumes(of: change.weights)
        switch change.action {
        case .record(let name, let version, let phase, let reason):
            guard let volume = volumes.first(where: { $0.key.name == name }), volume.version == version else {
                return .done(.unchanged)
            }
            return try notingInstallation(of: change.weights) { try record(volume, phase, reason, among: volumes) }
        case .remove(let unfinished):
            return try notingInstallation(of: change.weights) {
                try remove(change.weights, volumes, unfinished: unfinished)
            }
        }
    }

    private func record(
        _ volume: WeightsVolumeRow, _ phase: WeightsVolumeView.Phase, _ reason: Reason?,
        among all: [WeightsVolumeRow]
    ) throws -> Applied.Outcome {
        let key = volume.key.sibling(volume.weights)
        switch (volume.phase, phase) {
        case (.fetching, .ready), (.copying, .ready):
            try set(volume.key, phase, nil)
            try happened(.volume, volume.key, "filled", detail: "with model `\(key)`")
        case (.fetching, .failed), (.copying, .failed), (.ready, .failed):
            guard let reason else { return .done(.unchanged) }
            try set(volume.key, phase, reason)
            try happened(.volume, volume.key, "not filled", detail: reason.message)
            guard volume.phase == .fetching else { break }
            // What they wait for does not come.
            let other = Reason(
                .volumeFailed,
                "cannot write the model files to volume `\(volume.key)`", advice: reason.advice)
            for waiting in all where waiting.phase == .waiting { try set(waiting.key, .failed, other) }
        default: return .done(.unchanged)
        }
        try settleWeights(key)
        return .done(.changed)
    }

    private func set(_ volume: ObjectKey, _ phase: WeightsVolumeView.Phase, _ reason: Reason?) throws {
        try db.run(
            """
            UPDATE weights_volumes SET phase = ?, reason_code = ?, reason_message = ?, reason_hint = ?, changed_at = ?
            WHERE namespace = ? AND volume = ?
            """,
            [
                phase.rawValue, reason?.code.rawValue, reason?.message, reason?.hint, now.milliseconds,
                volume.namespace, volume.name,
            ])
        try store(
            reason?.actions, in: "weights_volumes", where: "namespace = ? AND volume = ?",
            [volume.namespace, volume.name])
    }

    /// Who gets the files from where, once something has changed.
    func settleWeights(_ key: ObjectKey) throws {
        let volumes = try StateView(db: db).weightsVolumes(of: key)
        if volumes.contains(where: { $0.phase == .ready }) {
            for volume in volumes where volume.phase == .waiting { try set(volume.key, .copying, nil) }
        } else {
            // What they were copied from is damaged or gone.
            for volume in volumes where volume.phase == .copying { try set(volume.key, .waiting, nil) }
            if !volumes.contains(where: { $0.phase == .fetching }),
                let first = volumes.first(where: { !$0.phase.isOver })
            {
                return try set(first.key, .fetching, nil)
            }
        }
        guard !volumes.contains(where: { $0.phase == .fetching }) else { return }
        // Nobody asks the hub any more.
        try keep(nil, of: key)
    }

    private func remove(
        _ key: ObjectKey, _ volumes: [WeightsVolumeRow], unfinished: Bool
    ) throws -> Applied.Outcome {
        guard try StateView(db: db).weights(key) != nil else {
            return .refused(
                Problem(
                    .notFound, "no model `\(key)`",
                    hint: "run `hivemind model ls\(key.namespaceFlag)` to list the models"))
        }
        if unfinished, volumes.allSatisfy({ $0.phase == .ready }) {
            return .refused(
                Problem(
                    .conflict,
                    "nothing to cancel: model `\(key)` is fully installed",
                    hint: "to remove it: hivemind model uninstall \(key.argument)"))
        }
        // All of them or none.
        for volume in volumes where volume.node != nil {
            if let problem = try refusal(ofDeleting: volume.key) { return .refused(problem) }
        }
        try forgetWeights(key)
        for volume in volumes where volume.node != nil { _ = try deleteVolume(VolumeChange(volume: volume.key)) }
        return .done(.changed)
    }

    private func forgetWeights(_ key: ObjectKey) throws {
        try db.run("DELETE FROM weights_volumes WHERE namespace = ? AND weights = ?", [key.namespace, key.name])
        try db.run("DELETE FROM weights WHERE namespace = ? AND name = ?", [key.namespace, key.name])
        try keep(nil, of: key)
    }

    /// A volume is gone by itself; the last one takes the rest with it.
    func forgetWeights(in volume: ObjectKey) throws {
        let arguments: StatementArguments = [volume.namespace, volume.name]
        guard
            let row = try db.row(
                "SELECT weights FROM weights_volumes WHERE namespace = ? AND volume = ?", arguments)
        else { return }
        let key = ObjectKey(namespace: volume.namespace, name: row.text("weights"))
        try notingInstallation(of: key) {
            try db.run("DELETE FROM weights_volumes WHERE namespace = ? AND volume = ?", arguments)
            guard try !StateView(db: db).weightsVolumes(of: key).isEmpty else { return try forgetWeights(key) }
            try settleWeights(key)
        }
    }

    /// The volumes of a node that was removed get no more files.
    func endWeights(of node: NodeID) throws {
        for volume in try StateView(db: db).weightsVolumes() where volume.node == node && !volume.phase.isOver {
            let key = volume.key.sibling(volume.weights)
            let reason = Reason(
                .nodeLost, "the node of volume `\(volume.key)` was removed from the cluster",
                hint: "delete the volume, then install the model again: hivemind volume delete "
                    + volume.key.argument)
            try notingInstallation(of: key) {
                try set(volume.key, .failed, reason)
                try settleWeights(key)
            }
        }
    }
}
