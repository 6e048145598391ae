// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Console
internal import FeatureAPI
internal import Model

/// Prints the cluster's backups, and waits for a backup or a test.
struct ClusterBackupReport {
    /// How long the node may be unreachable or without a leader during the wait. The cluster continues the run.
    private static let patience: Duration = .seconds(60)

    let client: Client
    let output: Output

    func list() async throws {
        let answer: Answer<ClusterBackupView> = try await client.call(ClusterBackupAPI.get)
        let (view, now): (ClusterBackupView, Timestamp) = (answer.value, output.terminal.now())
        var block: Block = Block()
        block.add("to", view.rule.target.url)
        block.add("endpoint", view.rule.target.endpoint)
        block.add("when", view.rule.schedule.map { "\($0) (\(view.rule.zone ?? "UTC"))" } ?? "not scheduled")
        block.add("next", view.nextAt?.description)
        block.add("keeps", view.rule.retention.description)
        if let run = view.run, run.finishedAt == nil {
            block.add(
                "running", Format.age(run.startedAt, now: now).map { "a \(run.isTest ? "test" : "backup"), for \($0)" })
        }
        block.add("error", view.failure?.message, .bad)
        block.add("hint", view.failure?.hint)
        let result: String = view.testFailure.map { "failed: \($0.message)" } ?? "passed"
        block.add("last test", Format.age(view.testedAt, now: now).map { "\($0) ago, \(result)" })
        block.add("Data", table(view.pieces, done: "ok"))
        let rows: [[Cell]] = view.backups.map { [Cell($0.id), Cell("\($0.at)"), Cell($0.kind.rawValue)] }
        block.add("Backups of the state", Table(["ID", "TIME", "KIND"], rows))
        let deleted: [DeletedApp] = view.deletedApps ?? []
        let apps: [[Cell]] = deleted.map { [Cell($0.name), Cell($0.namespace), Cell($0.backup), Cell("\($0.at)")] }
        block.add("Deleted apps", Table(["APP", .namespace(deleted.map(\.namespace)), "LAST BACKUP", "TIME"], apps))
        try output.show(answer, names: view.backups.map(\.id), as: block)
    }

    /// - Parameter first: the reply to the request that has started the run.
    func follow(_ first: Answer<ClusterBackupView>, waits: Bool) async throws {
        guard let started = first.value.run else { return }
        let noun: String = started.isTest ? "test" : "backup"
        guard waits else {
            return try output.show(json: first.body, names: []) { _ in "the \(noun) has started\n" }
        }
        output.note("\(started.isTest ? "testing the backups in" : "backing up to") `\(first.value.rule.target)`")
        let last: ClusterBackupView? = try await output.terminal.untilInterrupted { try await wait(for: started) }
        guard var view = last, let pieces = view.run?.pieces else {
            throw CLIError(.interrupted, "stopped waiting; the \(noun) continues", hint: "hivemind cluster backup ls")
        }
        view.recoveryCode = first.value.recoveryCode
        try output.show(encoding: view, names: pieces.map(\.name)) {
            table(pieces, done: started.isTest ? "readable" : "backed up").rendered($0)
        }
        let failed: [ClusterBackupPiece] = pieces.filter { $0.status == .failed }
        guard let piece = failed.first else { return }
        throw CLIError(
            .general,
            "the \(noun) of \(piece.noun) `\(piece.name)`\(failed.count > 1 ? " and \(failed.count - 1) more" : "")"
                + " failed: \(piece.reason?.message ?? "")", hint: piece.reason?.hint)
    }

    private func wait(for started: ClusterBackupRun) async throws -> ClusterBackupView {
        var heardAt = output.terminal.elapsed()
        while true {
            try await output.terminal.sleep(.milliseconds(500))
            let view: ClusterBackupView
            do { view = try await client.call(ClusterBackupAPI.get).value } catch is CLIError
                where output.terminal.elapsed() - heardAt < Self.patience
            {
                continue
            }
            heardAt = output.terminal.elapsed()
            // A later backup has all that this one was to have.
            guard let run = view.run, run.isTest == started.isTest, run.startedAt >= started.startedAt else {
                throw CLIError(
                    .conflict, "another request has changed the cluster's backups", hint: "hivemind cluster backup ls")
            }
            if run.finishedAt != nil { return view }
        }
    }

    private func table(_ pieces: [ClusterBackupPiece], done: String) -> Table {
        let now: Timestamp = output.terminal.now()
        return Table(
            ["KIND", "NAME", .right("SIZE"), "AGE", "STATUS"], of: pieces
        ) { piece in
            let word: String = piece.status == .done ? done : piece.status.rawValue
            let paint: Paint = piece.status == .done ? .good : piece.status == .failed ? .bad : .plain
            // Like the names of volumes, that of an image leaves out the default namespace.
            let scoped: ScopedName = ScopedName(piece.name)
            let whole: String = scoped.owner == ObjectKey.defaultNamespace ? scoped.name : piece.name
            // A complete digest would make the table wider than a terminal.
            let parts: [String] = whole.split(separator: "@").map(String.init)
            let name: String = parts.count == 2 ? "\(parts[0])@\(Format.digest(parts[1]))" : whole
            return [
                Cell(piece.noun), Cell(name), .bytes(piece.bytes),
                .age(piece.at, now: now),
                Cell(word + (piece.reason.map { ": \($0.message)" } ?? ""), paint),
            ]
        }
    }
}
