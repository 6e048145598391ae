// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model

struct DatabaseList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List databases.", example: "database ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func show() async throws {
        let output: Output = try global.result(scope)
        let list: Answer<ItemList<DatabaseView>> = try await global.client(scope).call(DatabaseAPI.list)
        let table = Table(
            ["NAME", "NAMESPACE", "ENGINE", "STATUS", "READY", "PRIMARY", "NODE", "BACKUP", .wide("IMAGE")],
            of: list.value.items
        ) { view in
            let ready: Int = view.members.count { $0.role == .primary || $0.state == "streaming" }
            return [
                Cell(view.name), Cell(view.namespace), Cell(view.engine), Cell(view.status.rawValue, view.paint),
                Cell("\(ready)/\(view.replicas)"), Cell(view.primary), Cell(view.primaryNode),
                .age(view.newestBackup, now: output.terminal.now()), Cell(view.image),
            ]
        }
        try output.show(list, name: \.name, as: table)
        output.next(
            list.value.items.first.map { "database info \($0.name)" } ?? "database create NAME", afterReading: true)
    }
}

struct DatabaseInfo: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "info", abstract: "Show the replicas and backups of a database.", example: "database info db")

    @OptionGroup var name: NameArgument
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let output: Output = try global.result(scope)
        let answer: Answer<DatabaseView> = try await global.client(scope).call(DatabaseAPI.get, try name.database())
        try output.show(json: answer.body, names: [answer.value.name]) { Self.text(answer.value, $0) }
    }

    static func text(_ view: DatabaseView, _ style: Style) -> String {
        var block: Block = Block()
        block.add("name", view.name)
        block.add("status", view.status.rawValue, view.paint)
        block.add("image", view.image)
        block.add("version", view.version.map { "PostgreSQL \($0)" })
        block.add("replication", view.replicas < 2 ? "none" : view.synchronous ? "synchronous" : "asynchronous")
        block.add("primary", "\(view.host):\(view.port)")
        block.add("readers", "\(view.readerHost):\(view.port)")
        block.add("user", view.user)
        block.add("database", view.database)
        block.add("secret for apps", view.appSecret)
        block.add("secrets", [view.secret, view.passwordSecret].compactMap { $0 }.joined(separator: ", "))
        let schedule: String? = view.backup.map {
            let times: String = $0.schedule.map { "at `\($0)`" } ?? "every \(Format.duration(seconds: $0.everySeconds))"
            return
                "\($0.repository.url), \(times), keeping \($0.retention)\($0.declared == true ? ", declared by the app" : "")"
        }
        let targets: [DatabaseTarget] = view.targets ?? []
        block.add("data ID", view.dataId)
        block.add("backups", schedule ?? (targets.isEmpty ? "off" : nil))
        for target in targets {
            if target.cluster { block.add("cluster backups", target.url) }
            block.add("restorable until", target.restorableUntil?.description)
            for note in target.notes { block.add("note", note) }
        }
        if let test = view.verification {
            let result: String =
                test.running ? test.progress ?? "in progress" : test.error.map { "failed: \($0)" } ?? "passed"
            block.add("last verification", "\(test.startedAt), \(result)", test.error == nil ? .good : .bad)
        }
        if let upgrade = view.upgrade, upgrade.kind != .check, upgrade.phase != .finished {
            block.add(
                "upgrade",
                upgrade.isRunning ? "\(upgrade.phase.rawValue), to \(upgrade.image)" : "failed: \(upgrade.error ?? "")")
        }
        block.add("old data", view.oldData.map { "of \($0.image), with the writes until \($0.until)" })
        block.add("switchover to", view.switchoverTo)
        if let job = view.job {
            block.add(
                "last \(job.kind.rawValue)",
                job.running ? job.progress ?? "in progress" : job.error.map { "failed: \($0)" } ?? job.result?.summary)
        }
        for problem in view.problems {
            block.add("warning", problem.message, .bad)
            block.add("hint", problem.hint)
        }
        let members: [[Cell]] = view.members.map {
            [
                Cell($0.name), Cell($0.node), Cell($0.role.rawValue), Cell($0.state),
                .bytes($0.lagBytes), Cell($0.volume),
            ]
        }
        block.add("Replicas", Table(["NAME", "NODE", "ROLE", "STATE", "LAG", "VOLUME"], members))
        for (title, files) in [
            ("Backups", view.backups), ("Cluster backups", targets.first(where: \.cluster)?.backups ?? []),
        ] {
            let rows: [[Cell]] = files.map {
                [Cell($0.finishedAt.description), Cell($0.type), .bytes($0.sizeBytes), Cell($0.name)]
            }
            block.add(title, Table(["FINISHED", "TYPE", "SIZE", "NAME"], rows))
        }
        return block.rendered(style)
    }
}

extension DatabaseView {
    fileprivate var newestBackup: Timestamp? {
        (backups + (targets ?? []).flatMap(\.backups)).map(\.finishedAt).max()
    }

    fileprivate var paint: Paint {
        status == .healthy ? .good : status == .unavailable ? .bad : .state(status.rawValue)
    }
}
