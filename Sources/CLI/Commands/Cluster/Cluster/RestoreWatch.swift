// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import FeatureAPI
internal import Model

/// Follows a cluster restore and shows its progress.
struct RestoreWatch {
    /// The restore survives a restart of the daemon and an election, so this command waits for them too.
    private static let outageMax: Duration = .seconds(60)
    private static let hint: String = "the restore continues; run the same command again to follow it"

    let client: Client
    let output: Output
    let limit: Duration?

    /// - Returns: the first answer in which the restore no longer runs.
    func follow(_ first: Answer<ClusterRestoreView>) async throws -> Answer<ClusterRestoreView> {
        guard first.value.state == .running else { return first }
        output.note("restored the state of \(first.value.backup.at)")
        return try await output.terminal.wait(interrupted: "stopped waiting for the restore", hint: Self.hint) {
            try await poll(first)
        }
    }

    private func poll(_ first: Answer<ClusterRestoreView>) async throws -> Answer<ClusterRestoreView> {
        let terminal: Terminal = output.terminal
        let start: Duration = terminal.elapsed()
        var (answer, answeredAt, progress) = (first, start, Progress(terminal: terminal))
        let isWide: Bool = output.format == .wide
        defer { progress.clear() }
        while answer.value.state == .running {
            if !output.format.isForPrograms {
                progress.update(answer.value.progress(isWide: isWide, showsCount: isWide || terminal.canAsk))
            }
            if let limit, terminal.elapsed() - start > limit {
                throw CLIError(.timeout, "timed out waiting for the restore", hint: Self.hint)
            }
            try await terminal.sleep(.milliseconds(300))
            do {
                answer = try await client.call(ClusterRestoreAPI.get, first.value.name)
                answeredAt = terminal.elapsed()
            } catch let error as CLIError where ![.authentication, .permission, .notFound].contains(error.exit) {
                guard terminal.elapsed() - answeredAt > Self.outageMax else { continue }
                throw CLIError(error.exit, "cannot follow the restore: \(error.message)", hint: Self.hint)
            }
        }
        return answer
    }
}

extension ClusterRestoreView {
    private static let failuresMax: Int = 10
    private static let notesMax: Int = 8

    func noteLines(isWide: Bool) -> [String] {
        let shown: [String] = isWide ? notes : Array(notes.prefix(Self.notesMax))
        let more: [String] = notes.count > shown.count ? ["-o wide shows \(notes.count - shown.count) more notes"] : []
        return (shown + more).map { "note: \($0.printable)" }
    }

    /// A count, and then the items that have started. Those that still run come first.
    /// - Parameter isWide: false leaves out all but the apps and the failures.
    fileprivate func progress(isWide: Bool, showsCount: Bool) -> [(key: String, text: String)] {
        let count: Int = self.items.count { $0.state != .waiting && $0.state != .running }
        let total: String = "\(count) of \(plural(self.items.count, "item")) finished"
        let items: [Item] = self.items.filter { isWide || $0.kind == .app || $0.state == .failed }
        let ended: [Item] = items.filter { $0.state != .waiting && $0.state != .running }
        let lines: [(key: String, text: String)] = (items.filter { $0.state == .running } + ended).map { item in
            let facts: [String?] = [
                item.status, item.node.map { "on node `\($0)`" }, item.bytes.map(Format.bytes),
                item.reason?.message == item.status ? nil : item.reason?.message,
            ]
            return (item.title, "  \(item.title): \(facts.compactMap(\.self).joined(separator: ", "))".printable)
        }
        // In a pipe, each new count would be a line of its own.
        return (showsCount ? [("", total)] : []) + lines
    }

    func report(now: Timestamp, _ style: Style) -> String {
        let owner: String = ownsTarget ? "this cluster now owns the backups in `\(from.printable)`\n" : ""
        return (style.isWide ? details(now: now, style) : summary(style)) + owner
    }

    /// One line for each app, worst first, and one for each other item that needs attention.
    private func summary(_ style: Style) -> String {
        func rank(_ app: App) -> (Int, Int, Int64) {
            let state: Int = [.done, .running, .skipped, .waiting, .failed].firstIndex(of: app.state) ?? 0
            return (state, app.reason == nil ? 0 : 1, app.gapSeconds ?? 0)
        }
        let sorted: [App] = (apps ?? items.filter { $0.kind == .app }.map(App.init)).sorted { rank($0) > rank($1) }
        let rows: [[Cell]] = sorted.map { app in
            var item = Item(kind: .app, namespace: app.namespace, name: app.name)
            (item.state, item.reason) = (app.state, app.reason)
            return [
                Cell(app.name), Cell(app.namespace), state == .planned ? "planned" : Cell(item.status, item.paint),
                Cell(app.oldestAt?.description), Cell(app.gapSeconds.map(RiskSummary.time)), Cell(app.reason?.message),
            ]
        }
        let columns: [Table.Column] = [
            "APP", .namespace(sorted.map(\.namespace)), "STATUS", "DATA AS OF", "GAP", "NOTE",
        ]
        let remarks: [String] = items.filter { $0.kind != .app && $0.state != .failed && $0.state != .running }
            .compactMap { item in item.reason.map { "\(item.title): \($0.message)".printable + "\n" } }
        let counts: [String] = [Item.Kind.volume, .database, .image].map { kind in
            plural(items.count { $0.kind == kind }, kind.rawValue)
        }
        return (rows.isEmpty ? "" : Table(columns, rows).rendered(style)) + remarks.prefix(Self.notesMax).joined()
            + "backup \(backup.id) of \(backup.at): \(counts.joined(separator: ", ")); -o wide lists them\n"
    }

    /// The time and the age of each piece of data.
    private func details(now: Timestamp, _ style: Style) -> String {
        func times(_ time: Timestamp?) -> [Cell] { [Cell(time?.description), .age(time, now: now)] }
        let first: [Cell] = [
            "state", Cell(nil), Cell(backup.id), state == .planned ? "planned" : "restored", Cell(nil),
        ]
        var rows: [[Cell]] = [first + times(backup.at) + [Cell(nil)]]
        for item in items {
            let status: Cell = state == .planned ? "planned" : Cell(item.status, item.paint)
            let start: [Cell] = [Cell(item.noun), Cell(item.namespace), Cell(item.name), status]
            rows.append(start + [Cell(item.node)] + times(item.dataAt) + [Cell(item.reason?.message)])
        }
        var text: String = Table(["KIND", "NAMESPACE", "NAME", "STATUS", "NODE", "DATA AS OF", "AGE", "NOTE"], rows)
            .rendered(style)
        if let backups {
            text +=
                "\n" + Table(["BACKUP", "TIME", "AGE"], backups.map { [Cell($0.id)] + times($0.at) }).rendered(style)
        }
        return text
    }

    /// Names each failure with its own way out.
    var failure: CLIError {
        var causes: [(title: String, reason: Reason?)] = items.filter { $0.state == .failed }.map {
            ($0.title, $0.reason)
        }
        if let reason { causes.append(("the cluster", reason)) }
        var lines: [String] = causes.prefix(Self.failuresMax).flatMap { title, reason -> [String] in
            ["  \(title): \(reason?.message ?? "failed")"] + (reason?.hint.map { ["    \($0)"] } ?? [])
        }
        if causes.count > Self.failuresMax { lines.append("  and \(causes.count - Self.failuresMax) more") }
        return CLIError(
            .general, (["the restore is incomplete"] + lines.map(\.printable)).joined(separator: "\n"),
            hint: "fix the cause and run the same command again; it retries only what has failed")
    }
}

extension ClusterRestoreView.Item {
    fileprivate var status: String {
        switch state {
        case .running: kind == .app ? "starting" : "restoring"
        case .done: kind == .app ? "running" : "restored"
        // The restore has brought the app back, and only stopped waiting for it.
        case .skipped where kind == .app:
            reason?.code == .stopped ? "stopped" : reason?.code == .constraintUnmet ? "waiting" : "started"
        case .waiting, .failed, .skipped: state.rawValue
        }
    }

    fileprivate var paint: Paint { state == .done ? .good : state == .failed ? .bad : .busy }
}
