// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

extension Applier {
    /// - Parameter only: the one service that gets new tasks; nil for all.
    func restartApp(_ change: AppChange, only: String? = nil, keepsFiles: Bool = true) throws -> Applied.Outcome {
        guard let app = try appRow(change.app), !app.deleting else { return .refused(unknownApp(change.app)) }
        if let outcome = try changeRun(.restart, change, of: app) { return outcome }
        if let problem = try refusal(ofChanging: change.app) { return .refused(problem) }
        if let problem = try refusal(ofRestarting: change.app) { return .refused(problem) }
        // Stopped while its release rested: that comes as far as it was to, with new tasks all the same.
        if let last = try currentRollout(change.app), last.state != .running, try guide(of: last) != nil {
            return try startApp(change)
        }
        if let only { try forgetStoppedService(only, of: change.app) } else { _ = try forgetStop(of: change.app) }
        let release = app.release + 1
        let present = try serviceRows(change.app).filter { !$0.removed }
        // Those that ask for it go along.
        let chosen = only.map { only in
            Self.following([only], among: present.map(\.spec)) { $1.restart == true }
        }
        for service in present where chosen?.contains(service.name) ?? true {
            let generation = try nextGeneration(change.app, service.name)
            if keepsFiles { try passFiles(of: service, to: generation) }
            try db.run(
                "INSERT INTO specs VALUES (?, ?, ?, ?, ?)",
                [change.app.namespace, change.app.name, service.name, generation, try encodeText(service.spec)])
            try db.run(
                "UPDATE services SET generation = ?, version = ? WHERE namespace = ? AND app = ? AND name = ?",
                [generation, version, change.app.namespace, change.app.name, service.name])
            noteService(change.app, service.name, .updated)
        }
        try touchApp(change.app, release: release)
        try recordRelease(change.app, release: release)
        let previous = try currentRollout(change.app)
        let id = try beginRollout(
            change.app, release: release, deadline: previous?.progressDeadlineMilliseconds ?? 120_000,
            previous: previous)
        touched.apps.insert(change.app)
        return .done(.rollout(id: id, created: false))
    }
}
