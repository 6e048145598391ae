// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import APIModel
package import Model

/// Apps, services and tasks as text.
package enum AppText {
    /// How it stands and where it answers.
    package static func summary(_ app: AppView, isRemote: Bool = false) -> Block {
        var block = Block()
        block.add("app", app.name)
        block.add("status", app.status.rawValue, .state(app.status.rawValue))
        block.add("reason", Format.reason(app.reason), .bad)
        // The number stays that of the abandoned release, while the image is the earlier one again.
        let isAbandoned: Bool = app.rollout?.state == .rolledBack && app.rollout?.release == app.release
        let release: String = isAbandoned ? "previous (release \(app.release) was rolled back)" : "\(app.release)"
        block.add("release", release)
        // One of several services has not the image of the others.
        if app.services.count < 2 {
            block.add("image", app.image)
        } else {
            for image in images(of: app) {
                let users = app.services.filter { $0.spec.image == image }.map(\.name)
                block.add("image", "\(image) (\(users.joined(separator: ", ")))")
            }
        }
        block.add("replicas", app.replicas.summary)
        addAddresses(of: app, to: &block, isRemote: isRemote)
        return block
    }

    /// Each once, in the order of the services.
    private static func images(of app: AppView) -> [String] {
        var seen: Set<String> = []
        return app.services.map(\.spec.image).filter { seen.insert($0).inserted }
    }

    /// `nginx:1.27`, `nginx:1.27 (+4 more)`
    private static func imageCell(of app: AppView) -> Cell {
        let others = images(of: app).count - 1
        guard others > 0 else { return Cell(app.image) }
        let main = app.services.map(\.spec).mainImage(ofApp: app.name) ?? app.image
        return Cell("\(main) (+\(others) more)")
    }

    /// `shop.example.com`, `shop.example.com (+1 more)`
    private static func domainCell(of app: AppView) -> Cell {
        guard let domains = app.domains, let first = domains.min(by: { $0.count < $1.count }) else { return Cell(nil) }
        return Cell(domains.count > 1 ? "\(first) (+\(domains.count - 1) more)" : first)
    }

    /// Names, virtual address and published ports.
    static func addAddresses(of app: AppView, to block: inout Block, isRemote: Bool = false) {
        // Of several services it is the name of the one that is called like the app.
        let hasMainService: Bool = app.services.count < 2 || app.services.contains { $0.name == app.name }
        if hasMainService {
            block.add("name", Format.name(app.name, app.namespace))
        }
        if app.services.count > 1 {
            for service in app.services.map(\.name) {
                block.add("name", Format.name(service, app.name, app.namespace))
            }
        }
        // Otherwise it would be the address of an arbitrary service, such as a migration.
        if hasMainService { block.add("address", app.vip?.description) }
        for line in PublishedText.lines(of: app, isRemote: isRemote) { block.add("published", line) }
    }

    package static func apps(_ apps: [AppView], now: Timestamp) -> Table {
        Table(
            [
                "NAME", .namespace(apps.map(\.namespace)), "STATUS", "REPLICAS", .wide("RELEASE"),
                .init("DOMAIN", shown: apps.contains { $0.domains != nil }),
                .init("COMMIT", shown: apps.contains { $0.commit != nil }),
                Table.Column("IMAGE", wide: !apps.isEmpty && apps.allSatisfy { $0.commit != nil }), .wide("ADDRESS"),
                "PORTS", "AGE", .wide("REASON"),
            ], of: apps
        ) { app in
            [
                Cell(app.name), Cell(app.namespace), .state(app.status.rawValue), Format.replicas(app.replicas),
                Cell(app.release), domainCell(of: app), Cell(app.commit.map { String($0.prefix(12)) }),
                imageCell(of: app), Cell(app.vip?.description), Cell(Format.ports(app.ports)),
                .age(app.createdAt, now: now), Cell(Format.reason(app.reason)),
            ]
        }
    }

    /// Without the namespace, its commands would change another app of the same name.
    private static func standing(of app: AppView) -> Reason? {
        app.rollout?.standing(of: ObjectKey(namespace: app.namespace, name: app.name))
    }

    /// For below a list: releases that wait for somebody, or can still go back at once, and the commands for that.
    package static func standings(_ apps: [AppView]) -> [String] {
        let shownMax: Int = 10
        var lines: [String] = []
        for app in apps {
            guard let standing = Self.standing(of: app) else { continue }
            let place: String = app.namespace == ObjectKey.defaultNamespace ? "" : " in namespace `\(app.namespace)`"
            let hint: String = standing.hint.map { "; \($0)" } ?? ""
            lines.append("note: `\(app.name)`\(place): \(standing.message)\(hint)".printable)
        }
        guard lines.count > shownMax else { return lines }
        return Array(lines.prefix(shownMax)) + [
            "note: and \(plural(lines.count - shownMax, "more release")) like these"
        ]
    }

    package static func tasks(_ tasks: [TaskView], unplaced: [TaskListView.Unplaced] = [], now: Timestamp) -> Table {
        var table = Table([
            "ID", .namespace(tasks.map(\.namespace) + unplaced.map(\.namespace)), "APP", "SERVICE", .wide("REPLICA"),
            "NODE", "STATE", "ADDRESS", "RESTARTS", "AGE", .wide("RELEASE"), .wide("PID"), .wide("EXIT"),
            .wide("CONTAINER"), .wide("IMAGE"), "REASON",
        ])
        table.rows = tasks.map { task in
            [
                Cell(task.id.raw), Cell(task.namespace), Cell(task.app), Cell(task.service),
                Cell(task.replica.map { String($0) }), Cell(task.node), .state(task.state),
                Cell(task.address?.description), restarts(of: task, now: now),
                .age(task.startedAt ?? task.createdAt, now: now), Cell(task.release),
                Cell(task.pid.map { String($0) }), Cell(task.exitCode.map { String($0) }),
                Cell(task.containerId?.raw), Cell(task.image), Cell(Format.reason(task.reason)),
            ]
        }
        // There is no task yet, so no id; the column of the node says how many are missing.
        table.rows += unplaced.map { missing in
            let blanks = Array(repeating: Cell(nil as String?), count: 8)
            return [
                Cell(nil as String?), Cell(missing.namespace), Cell(missing.app), Cell(missing.service),
                Cell(nil as String?), Cell("\(missing.count) not placed"), .state("pending"),
            ] + blanks + [Cell(Format.reason(missing.reason))]
        }
        return table
    }

    /// `3`, `3 (2m ago)`
    private static func restarts(of task: TaskView, now: Timestamp) -> Cell {
        guard task.restarts > 0, let last = task.incidents?.first else { return Cell(task.restarts) }
        return Cell("\(task.restarts) (\(Format.duration(seconds: max(0, (now - last.at) / 1000))) ago)")
    }

    package static func services(_ services: [ServiceView]) -> Table {
        Table(
            [
                "NAME", .namespace(services.map(\.namespace)), "APP", "REPLICAS", "IMAGE", "MODE", "ADDRESS", "PORTS",
                .wide("ENDPOINTS"), .wide("DIGEST"), .wide("REASON"),
            ], of: services
        ) { service in
            [
                Cell(service.name), Cell(service.namespace), Cell(service.app), Format.replicas(service.replicas),
                Cell(service.image), Cell(service.endpointMode.rawValue), Cell(service.vip?.description),
                Cell(Format.ports(service.ports)),
                .list(service.endpoints.map(\.description)),
                Cell(Format.digest(service.imageDigest)), Cell(Format.reason(service.reason)),
            ]
        }
    }

    package static func info(_ app: AppView, tasks: [TaskView], now: Timestamp) -> Block {
        var block = summary(app)
        block.fields.insert(("namespace", Cell(app.namespace)), at: 1)
        block.add("age", Format.age(app.createdAt, now: now))
        if let rollout = app.rollout {
            let state = rollout.state.rawValue
            block.add(
                "rollout", "\(state), \(Format.progress(of: rollout))", .state(state))
            block.add("cause", Format.reason(rollout.reason), .bad)
            block.add("waiting for", rollout.waitsFor?.message.printable)
            if rollout.keptUntil != nil { block.add("kept", standing(of: app)?.message) }
            block.add("next", standing(of: app)?.hint)
        }
        if app.services.count > 1 { block.add("services", services(app.services)) }
        block.add("tasks", Self.tasks(tasks, now: now))
        return block
    }

    package static func info(_ service: ServiceView, tasks: [TaskView], now: Timestamp) -> Block {
        var block = Block()
        block.add("service", service.name)
        block.add("app", service.app)
        block.add("namespace", service.namespace)
        block.add("reason", Format.reason(service.reason), .bad)
        block.add("image", service.image)
        block.add("digest", service.imageDigest)
        block.add("replicas", service.replicas.summary)
        block.add("name", Format.name(service.name, service.app, service.namespace))
        block.add("mode", service.endpointMode.rawValue)
        block.add("balancing", service.spec.balance?.rawValue)
        block.add("reload signal", service.spec.reloadSignal)
        block.add("address", service.vip?.description)
        block.add("endpoints", service.endpoints.map(\.description).joined(separator: ", "))
        block.add("ports", Format.ports(service.ports))
        addSpec(service.spec, to: &block)
        block.add("tasks", Self.tasks(tasks, now: now))
        return block
    }

    private static func addSpec(_ spec: ServiceSpec, to block: inout Block) {
        block.add("entrypoint", spec.entrypoint?.joined(separator: " "))
        block.add("command", spec.command?.joined(separator: " "))
        for (name, value) in spec.environment.sorted(on: \.key) { block.add("env", "\(name)=\(value)") }
        for other in spec.otherContainers {
            block.add("container", "\(other.spec.name) (\(other.role.rawValue)): \(other.spec.image)")
        }
        for hook in spec.options?.postStartHooks ?? [] { block.add("post start", hook.command.joined(separator: " ")) }
        for hook in spec.options?.preStopHooks ?? [] { block.add("pre stop", hook.command.joined(separator: " ")) }
        for item in spec.automation?.schedules ?? [] { block.add("schedule", "\(item.name) (\(item.schedule))") }
        for item in spec.automation?.backups ?? [] {
            block.add("backup", "\(item.mount) to \(item.rule.directory) (\(item.rule.schedule))")
        }
        for path in spec.automation?.noClusterBackup ?? [] { block.add("backup", "\(path) is not in cluster backups") }
        for item in spec.automation?.standbys ?? [] {
            block.add("standby", "\(item.mount) every \(item.everySeconds)s")
        }
        block.add("autoscale", spec.automation?.autoscale.map { "\($0.min) to \($0.max) replicas" })
        block.add("auto update", spec.automation?.autoUpdate)
        for mount in spec.mounts { block.add("mount", Format.mount(mount)) }
        for kind in FileKind.allCases {
            for file in spec[kind] {
                block.add(kind.rawValue, Format.file(file) + (file.version.map { ", version ID \($0)" } ?? ""))
            }
        }
        block.add("user", spec.user)
        block.add("workdir", spec.workingDirectory)
        block.add("hostname", spec.hostname)
        block.add("cpu", spec.resources.cpuMillis.map { Format.cpu(millis: $0) })
        block.add("memory", spec.resources.memoryBytes.map { Format.bytes($0) })
        for devices in spec.resources.reservedDevices ?? [] { block.add("devices", "\(devices), exclusive") }
        block.add("pids", String(spec.resources.pidsMax))
        block.add("restart", spec.restart.rawValue)
        block.add("identity", spec.identity?.rawValue)
        block.add("docker socket", spec.options?.dockerSocket.map { "\($0.target) (\($0.access.rawValue))" })
        block.add("health", spec.health.map { Format.health($0) })
        for (name, value) in spec.labels.sorted(on: \.key) { block.add("label", "\(name)=\(value)") }
    }
}
