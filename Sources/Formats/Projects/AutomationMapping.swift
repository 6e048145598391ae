// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Compose
internal import FeatureAPI
internal import Model

/// Reads the schedules, backups, standbys, autoscaling and updates under `x-hivemind` into a project's services.
struct AutomationMapping {
    static let keys: [String] = ["schedules", "backups", "standbys", "autoscale", "no_cluster_backup", "auto_update"]
    private static let volumeKeys: [String] = ["backup", "standby", "cluster_backup"]

    /// In the order of the project's services.
    private(set) var services: [ServiceSpec]
    private(set) var findings: [KeyFinding] = []
    private let project: Project
    private let app: String
    private let sources: FileSources
    /// The names of the volumes in the cluster, by those in the file.
    private let volumes: [String: String]
    private let level: FeatureLevel

    init(
        _ project: Project, app: String, services: [ServiceSpec], sources: FileSources, volumes: [String: String],
        level: FeatureLevel
    ) {
        (self.volumes, self.level) = (volumes, level)
        (self.project, self.app, self.services, self.sources) = (project, app, services, sources)
        for index in services.indices { readService(index) }
        for volume in project.volumes { readVolume(volume) }
        for (key, value) in project.extensions[RouteMapping.key]?.map?.entries ?? []
        where (Self.keys + Self.volumeKeys + ["schedule", "cron", "autoscaling"]).contains(key) {
            let message: String = "move the key into the `x-hivemind` of its service or volume"
            findings.append(KeyFinding(.refused, nil, "\(RouteMapping.key).\(key)", message, at: value.place))
        }
    }

    /// The name of a schedule in the cluster.
    static func scheduleName(_ key: String, app: String) -> String {
        ObjectName.make("\(app)-\(key)", most: Validation.jobNameMax)
    }

    private mutating func readService(_ index: Int) {
        guard let extra = project.services[index].extensions[RouteMapping.key] else { return }
        let root: String = RouteMapping.key
        for (key, value) in extra["schedules"]?.map?.entries ?? [] {
            declare(index, "\(root).schedules.\(key)", value) { try $0.schedule(value, key: key, of: index, &$1) }
        }
        for value in extra["schedules"]?.map == nil ? Self.entries(extra["schedules"]) : [] {
            declare(index, "\(root).schedules", value) { try $0.schedule(value, key: nil, of: index, &$1) }
        }
        for value in Self.entries(extra["backups"]) {
            declare(index, "\(root).backups", value) { try $0.backup(value, mount: nil, of: index, &$1) }
        }
        for value in Self.entries(extra["standbys"]) {
            declare(index, "\(root).standbys", value) { try $0.standby(value, mount: nil, of: index, &$1) }
        }
        for value in Self.entries(extra["no_cluster_backup"]) {
            declare(index, "\(root).no_cluster_backup", value) { try $0.exclude(value.text, of: index, &$1) }
        }
        if let value = extra["auto_update"] {
            declare(index, "\(root).auto_update", value) { try $0.autoUpdate(value, &$1) }
            if project.services[index].build != nil, services[index].automation?.autoUpdate != nil {
                findings[findings.count - 1].verdict = .changed
                findings[findings.count - 1].message = "a built image is not updated unless you push it to its registry"
            }
        }
        guard let value = extra["autoscale"] else { return }
        declare(index, "\(root).autoscale", value) { try $0.autoscale(value, of: index, &$1) }
        guard let rule = services[index].automation?.autoscale else { return }
        services[index].replicas = min(max(services[index].replicas, rule.min, 1), rule.max)
        let needsRoute: Bool =
            rule.requestsPerSecond != nil || rule.min == 0 && !rule.isWokenByCommand(services[index].name)
        guard needsRoute, extra["routes"] == nil else { return }
        findings[findings.count - 1].verdict = .changed
        findings[findings.count - 1].message = "`requests` and `min: 0` work only while the service has a route"
    }

    /// A volume's declarations go to a service that mounts it, preferably one that writes to it and has no profile.
    private mutating func readVolume(_ volume: Project.Volume) {
        guard let extra = volume[RouteMapping.key] else { return }
        let root: String = "volumes.\(volume.name).\(RouteMapping.key)"
        var users: [(rank: Int, index: Int, mount: String)] = []
        for (index, spec) in services.enumerated() {
            // The replicas of a database have volumes that are named after the file's.
            for mount in DatabaseService.plain(spec).mounts
            where mount.source == .volume(volumes[volume.name] ?? volume.nameHere) {
                let rank: Int = (project.services[index].profiles.isEmpty ? 0 : 2) + (mount.readOnly ? 1 : 0)
                users.append((rank, index, mount.target))
            }
        }
        do {
            let entry: ExtensionEntry = try ExtensionEntry(extra, keys: Self.volumeKeys)
            guard let (_, index, mount) = users.min(by: <) else {
                throw CLIError.usage("host paths and NFS exports cannot have these keys")
            }
            for value in Self.entries(extra["backup"]) {
                declare(index, "\(root).backup", value) { try $0.backup(value, mount: mount, of: index, &$1) }
            }
            for value in Self.entries(extra["standby"]) {
                declare(index, "\(root).standby", value) { try $0.standby(value, mount: mount, of: index, &$1) }
            }
            if try entry.flag("cluster_backup") == false {
                declare(index, "\(root).cluster_backup", extra) { try $0.exclude(mount, of: index, &$1) }
            }
        } catch { reject(error, nil, root, at: extra.place) }
    }

    /// A single entry needs no list.
    private static func entries(_ value: Value?) -> [Value] { value.map { $0.list ?? [$0] } ?? [] }

    /// - Parameter add: adds one declaration and describes it.
    private mutating func declare(
        _ index: Int, _ key: String, _ value: Value, _ add: (Self, inout ServiceAutomation) throws -> String
    ) {
        let service: String = project.services[index].name
        var all: ServiceAutomation = services[index].automation ?? ServiceAutomation()
        do {
            let meaning: String = try add(self, &all)
            let counts: [Int?] = [all.schedules?.count, all.backups?.count, all.standbys?.count]
            guard counts.allSatisfy({ $0 ?? 0 <= ServiceAutomation.countMax }) else {
                throw CLIError.usage("a service can have at most \(ServiceAutomation.countMax) of these")
            }
            var changed: [ServiceSpec] = services
            changed[index].automation = all.normalised
            if let (_, fault) = Validation.automationFaults(of: changed).first { throw CLIError.usage(fault) }
            services = changed
            findings.append(KeyFinding(.honoured, service, key, meaning, at: value.place))
        } catch { reject(error, service, key, at: value.place) }
    }

    private mutating func reject(_ error: any Error, _ service: String?, _ key: String, at place: Place) {
        let line: Place = (error as? ExtensionEntry.Fault)?.place ?? place
        findings.append(KeyFinding(.refused, service, key, ExtensionEntry.message(of: error), at: line))
    }

    // MARK: - Entries

    /// - Parameter key: nil for an entry of a list, which has a `name`.
    private func schedule(_ value: Value, key: String?, of index: Int, _ all: inout ServiceAutomation) throws -> String
    {
        let keys: [String] = [
            "schedule", "command", "entrypoint", "environment", "user", "working_dir", "zone", "overlap", "window",
            "retries", "retry_pause", "deadline", "cron_name",
        ]
        let entry: ExtensionEntry = try ExtensionEntry(value, keys: keys + (key == nil ? ["name"] : []))
        let name: String = try key ?? entry.require("name", example: "cleanup", entry.text)
        var item: DeclaredSchedule = DeclaredSchedule(
            name: try entry.text("cron_name") ?? Self.scheduleName(name, app: app),
            schedule: try entry.require("schedule", example: "\"0 3 * * *\"", entry.cronExpression))
        (item.command, item.entrypoint) = (try entry.command("command"), try entry.command("entrypoint"))
        (item.user, item.workingDirectory) = (try entry.text("user"), try entry.text("working_dir"))
        (item.zone, item.environment) = (try entry.text("zone"), try entry.variables("environment"))
        item.overlap = try entry.choice("overlap")
        item.retries = try entry.integer("retries")
        item.windowMilliseconds = try entry.milliseconds("window")
        item.retryPauseMilliseconds = try entry.milliseconds("retry_pause")
        item.deadlineMilliseconds = try entry.milliseconds("deadline")
        // A second copy of a server, such as a database on the same volume, is never intended.
        guard item.command?.isEmpty == false || item.entrypoint != nil || services[index].replicas == 0 else {
            throw CLIError.usage(
                "`command` is missing", hint: "add it, or set `scale: 0` to run the service only on this schedule")
        }
        all.schedules = (all.schedules ?? []) + [try Validation.schedule(item, of: services[index])]
        return "schedule `\(item.name)` runs at `\(item.schedule)` (\(item.zone ?? "UTC"))"
    }

    private func autoUpdate(_ value: Value, _ all: inout ServiceAutomation) throws -> String {
        guard let text = try? ExtensionEntry.scalar(value), !["true", "false"].contains(text) else {
            throw CLIError.usage("expected a cron expression", hint: "for example: auto_update: \"0 4 * * *\"")
        }
        let schedule = try Validation.cronExpression(text)
        all.autoUpdate = schedule
        return "deploys a newer image of the same tag at `\(schedule)` (UTC)"
    }

    private func exclude(_ mount: String?, of index: Int, _ all: inout ServiceAutomation) throws -> String {
        guard let mount else { throw CLIError.usage("expected the path at which the service mounts a volume") }
        try Validation.requireVolume(at: mount, of: services[index])
        guard !DatabaseService.isDatabase(services[index]) else {
            throw CLIError.usage("cluster backups always include a managed database", hint: "remove the key")
        }
        all.noClusterBackup = (all.noClusterBackup ?? []) + [mount]
        return "cluster backups leave out the volume at `\(mount)`"
    }

    private func backup(_ value: Value, mount: String?, of index: Int, _ all: inout ServiceAutomation) throws -> String
    {
        let keys: [String] = [
            "schedule", "to", "keep", "zone", "before", "after", "credentials", "endpoint", "region", "init",
            "freeze", "test_schedule",
        ]
        let entry: ExtensionEntry = try ExtensionEntry(value, keys: keys + (mount == nil ? ["volume"] : []))
        var rule: VolumeBackupRule = VolumeBackupRule(
            schedule: try entry.require("schedule", example: "\"0 3 * * *\"", entry.cronExpression),
            zone: try entry.text("zone"), directory: try entry.require("to", example: "s3://backups/shop", entry.text),
            creates: try entry.flag("init"), before: try entry.text("before"), after: try entry.text("after"))
        let keep: Int? = try entry.integer("keep")
        rule.keep = keep ?? rule.keep
        if level >= .level9 { rule.keepOnly = BackupRetention.keepOnly(for: keep) }
        (rule.freeze, rule.testSchedule) = (try entry.flag("freeze"), try entry.cronExpression("test_schedule"))
        if ["credentials", "endpoint", "region"].contains(where: { value[$0] != nil }) {
            let secret: String = try entry.require("credentials", example: "s3-keys", entry.text)
            rule.bucket = BucketAccess(
                credentials: sources.name(.secret, secret) ?? secret, endpoint: try entry.text("endpoint"),
                region: try entry.text("region"))
        }
        let path: String = try mount ?? mountPath(entry, of: index)
        let item: DeclaredBackup = try Validation.backup(DeclaredBackup(mount: path, rule: rule), of: services[index])
        all.backups = (all.backups ?? []) + [item]
        if DatabaseService.isDatabase(services[index]) {
            guard all.backups?.count == 1 else { throw CLIError.usage("a database can declare only one backup") }
            return "archives the database's WAL to `\(rule.directory)`, with a full backup at `\(rule.schedule)`"
        }
        return
            "backs up volume `\(services[index].volume(at: path) ?? "")` to `\(rule.directory)` at `\(rule.schedule)`"
    }

    private func standby(_ value: Value, mount: String?, of index: Int, _ all: inout ServiceAutomation) throws -> String
    {
        let keys: [String] = ["every", "failover", "node"]
        let entry: ExtensionEntry = try ExtensionEntry(value, keys: keys + (mount == nil ? ["volume"] : []))
        let seconds: Int64 = try entry.milliseconds("every").map { $0 / 1000 } ?? StandbyRule.defaultSeconds
        _ = try entry.read("every") { _ in try StandbyRule(everySeconds: seconds).validate() }
        let failover: DeclaredStandby.Failover? = try entry.choice("failover")
        let item: DeclaredStandby = DeclaredStandby(
            mount: try mount ?? mountPath(entry, of: index), everySeconds: seconds, failover: failover ?? .manual,
            node: try entry.text("node"))
        try Validation.standby(item, of: services[index])
        all.standbys = (all.standbys ?? []) + [item]
        return "copies volume `\(services[index].volume(at: item.mount) ?? "")` to another node every "
            + "\(DurationText.text(milliseconds: seconds * 1000)), with \(item.failover.rawValue) failover"
    }

    private func autoscale(_ value: Value, of index: Int, _ all: inout ServiceAutomation) throws -> String {
        let metrics: [String] = ["cpu", "memory", "requests", "command"]
        let entry: ExtensionEntry = try ExtensionEntry(
            value, keys: ["min", "max"] + metrics + ["per_replica", "command_in", "idle"])
        var rule: AutoscaleRequest = AutoscaleRequest(
            min: try entry.integer("min") ?? 1, max: try entry.require("max", example: "10", entry.integer),
            cpuPercent: try entry.percentage("cpu"), memoryPercent: try entry.percentage("memory"),
            requestsPerSecond: try entry.integer("requests"))
        rule.command = try entry.command("command", inShell: true)
        (rule.perReplica, rule.idleMilliseconds) = (try entry.integer("per_replica"), try entry.milliseconds("idle"))
        if let name = try entry.text("command_in") {
            rule.commandService = project.services.firstIndex { $0.name == name }.map { services[$0].name } ?? name
        }
        if metrics.allSatisfy({ value[$0] == nil }) { rule.cpuPercent = 70 }
        all.autoscale = try Validation.autoscale(rule, of: services[index])
        return "autoscales between \(rule.min) and \(plural(rule.max, "replica"))"
    }

    /// `volume` is a name in the file or a path in the container. It may be omitted if the service has one volume.
    private func mountPath(_ entry: ExtensionEntry, of index: Int) throws -> String {
        let spec: ServiceSpec = services[index]
        let paths: [String] = spec.mounts.map(\.target).filter { spec.volume(at: $0) != nil }
        if entry.value["volume"] == nil, paths.count == 1 { return paths[0] }
        return try entry.require("volume", example: paths.first ?? "data") { (key: String) -> String? in
            try entry.read(key) { (member: Value) -> String in
                let text: String = try ExtensionEntry.scalar(member)
                let name: String = volumes[text] ?? text
                let plain: ServiceSpec = DatabaseService.plain(spec)
                guard let path = paths.first(where: { $0 == PathText.clean(text) || plain.volume(at: $0) == name })
                else { throw Self.noVolume(text) }
                return path
            }
        }
    }

    private static func noVolume(_ name: String) -> CLIError {
        .usage(
            "\(Validation.shown(name)) is not a volume that the service mounts",
            hint: "use a named volume; host paths and NFS exports cannot have backups or standbys"
        )
    }
}
