// SPDX-License-Identifier: Apache-2.0

// The rules for the declarations of a service. The Compose reader calls them one by one, to report each line.
extension Validation {
    static func automation(of spec: ServiceSpec, _ field: String, _ faults: inout SpecFaults) -> ServiceAutomation? {
        guard var all = spec.automation else { return nil }
        let counts: [Int?] = [
            all.schedules?.count, all.backups?.count, all.standbys?.count, all.noClusterBackup?.count,
        ]
        guard counts.allSatisfy({ $0 ?? 0 <= ServiceAutomation.countMax }) else {
            faults.add(field, "has a list of more than \(ServiceAutomation.countMax) entries")
            return all
        }
        do throws(Problem) {
            if let text = all.autoUpdate { all.autoUpdate = try cronExpression(text) }
        } catch { faults.add("\(field).auto_update", error.detail, hint: error.hint) }
        // Each job repeats the faults of its service.
        guard faults.all.isEmpty else { return all }
        do throws(Problem) {
            for (index, item) in (all.schedules ?? []).enumerated() {
                all.schedules?[index] = try schedule(item, of: spec)
            }
            for (index, item) in (all.backups ?? []).enumerated() { all.backups?[index] = try backup(item, of: spec) }
            for item in all.standbys ?? [] { try standby(item, of: spec) }
            for path in all.noClusterBackup ?? [] { try requireVolume(at: path, of: spec) }
            if let rule = all.autoscale { all.autoscale = try autoscale(rule, of: spec) }
        } catch { faults.add(field, error.detail, hint: error.hint) }
        return all.normalised
    }

    /// Checks the rules that involve several declarations or services.
    public static func automationFaults(of services: [ServiceSpec]) -> [(service: String, fault: String)] {
        var faults: [(service: String, fault: String)] = []
        var seen: Set<String> = []
        for spec in services {
            guard let all = spec.automation else { continue }
            var objects: [String] = (all.schedules ?? []).map { "schedule `\($0.name)`" }
            for item in all.backups ?? [] {
                objects.append("the backup of `\(spec.volume(at: item.mount) ?? "")` to `\(item.rule.directory)`")
            }
            for item in all.standbys ?? [] { objects.append("the standby of `\(spec.volume(at: item.mount) ?? "")`") }
            for object in objects where !seen.insert(object).inserted {
                faults.append((spec.name, "\(object) is declared twice"))
            }
            if let other = all.autoscale?.commandService, !services.contains(where: { $0.name == other }) {
                faults.append((spec.name, "the autoscaling command needs service \(shown(other)), which is missing"))
            }
        }
        return faults
    }

    public static func schedule(_ given: DeclaredSchedule, of spec: ServiceSpec) throws(Problem) -> DeclaredSchedule {
        var item: DeclaredSchedule = given
        try jobName(item.name, kind: "schedule")
        item.schedule = try cronExpression(item.schedule)
        if let window = item.windowMilliseconds, !(1000...31_536_000_000).contains(window) {
            throw Problem(.invalidSpec, "the window of schedule `\(item.name)` is not between 1 second and 1 year")
        }
        guard !spec.hasReplicaVolumes, spec.options?.hostService == nil else {
            throw Problem(
                .invalidSpec,
                "a service with per-replica volumes or with the network of another service cannot have schedules",
                hint: "declare the schedule on a separate service with 0 replicas")
        }
        _ = try job(item.job(of: spec, in: spec.name), named: item.name)
        if item.zone == "UTC" { item.zone = nil }
        if item.overlap == .skip { item.overlap = nil }
        if item.retries == 0 { item.retries = nil }
        if item.environment?.isEmpty == true { item.environment = nil }
        return item
    }

    public static func backup(_ given: DeclaredBackup, of spec: ServiceSpec) throws(Problem) -> DeclaredBackup {
        if spec.operatorName != nil { try databaseBackup(given, of: spec) }
        try requireVolume(at: given.mount, of: spec)
        var rule: VolumeBackupRule = try given.rule.validated()
        rule.schedule = try cronExpression(rule.schedule)
        rule.declared = nil
        if rule.creates == false { rule.creates = nil }
        guard rule.bucket != nil || !VolumeBackupOrder.isSealed(rule.directory) else {
            throw Problem(
                .invalidSpec, "the backup to \(shown(rule.directory)) needs credentials",
                hint: "set `credentials` to the name of a secret with the access keys or the repository password")
        }
        return DeclaredBackup(mount: given.mount, rule: rule)
    }

    /// The operator turns this declaration into base backups and a WAL archive, instead of copies of the volumes.
    private static func databaseBackup(_ item: DeclaredBackup, of spec: ServiceSpec) throws(Problem) {
        let rule: VolumeBackupRule = item.rule
        guard rule.directory.hasPrefix(BucketPlace.scheme) else {
            throw Problem(
                .invalidSpec, "a database cannot be backed up to \(shown(rule.directory))",
                hint: "use s3://BUCKET/PREFIX; `hivemind cluster backup` also supports other targets")
        }
        guard rule.before == nil, rule.after == nil, rule.freeze == nil, rule.creates != true else {
            throw Problem(
                .invalidSpec, "the backup of a database cannot have `before`, `after`, `freeze` or `init`",
                hint: "remove the key; the backup is consistent without it")
        }
        guard (spec.automation?.backups ?? []).allSatisfy({ $0 == item }) else {
            throw Problem(
                .invalidSpec, "a database can declare only one backup",
                hint: "`hivemind cluster backup` adds a second target")
        }
    }

    public static func standby(_ item: DeclaredStandby, of spec: ServiceSpec) throws(Problem) {
        try requireNoOperator(of: spec)
        try requireVolume(at: item.mount, of: spec)
        guard !spec.isGlobal else {
            throw Problem(
                .invalidSpec, "the volumes of a global service belong to their nodes and cannot fail over",
                hint: "declare a backup instead")
        }
        guard (1...7 * 86_400).contains(item.everySeconds) else {
            throw Problem(.invalidSpec, "the interval of a standby must be between 1 second and 7 days")
        }
        for mount in spec.mounts where item.failover == .auto && !mount.readOnly {
            guard case .bind(let path) = mount.source else { continue }
            throw Problem(
                .invalidSpec, "the service writes to the host path \(shown(path)), which cannot fail over",
                hint: "mount it read-only, move its data into a volume, or use manual failover")
        }
    }

    public static func autoscale(_ rule: AutoscaleRequest, of spec: ServiceSpec) throws(Problem) -> AutoscaleRequest {
        try rule.validate()
        try requireNoOperator(of: spec)
        guard !spec.isGlobal else {
            throw Problem(.invalidSpec, "a global service cannot be autoscaled", hint: "use the mode `replicated`")
        }
        guard rule.memoryPercent == nil || spec.resources.memoryBytes != nil else {
            throw Problem(.invalidSpec, "autoscaling on memory needs a memory limit", hint: "set `mem_limit`")
        }
        return rule.settings(of: spec.name)
    }

    public static func requireVolume(at path: String, of spec: ServiceSpec) throws(Problem) {
        guard spec.volume(at: path) == nil else { return }
        throw Problem(
            .invalidSpec, "a backup or standby is declared for \(shown(path)), but no volume is mounted there",
            hint: "mount a volume at that path, or remove the declaration")
    }

    private static func requireNoOperator(of spec: ServiceSpec) throws(Problem) {
        guard spec.operatorName != nil else { return }
        throw Problem(
            .invalidSpec, "an operator manages the replicas and the data of service `\(spec.name)`",
            hint: "remove the declaration; a database has its own standbys")
    }

    public static func cronExpression(_ text: String) throws(Problem) -> String {
        // Not in `Schedule`, because a longer one that an earlier version stored must keep running.
        guard text.utf8.count <= 1_000 else {
            throw Problem(.invalidSpec, "the schedule is longer than 1000 bytes", hint: "use ranges such as 1-5")
        }
        let schedule: Schedule
        do throws(Schedule.Fault) { schedule = try Schedule(text) } catch {
            throw Problem(.invalidSpec, "the schedule \(error.message)", hint: error.hint)
        }
        guard schedule.next(after: Timestamp(milliseconds: 1_000_000_000_000), in: .utc) != nil else {
            throw Problem(
                .invalidSpec, "the schedule \(shown(text)) never matches a date",
                hint: "use a day that exists in the selected months")
        }
        return schedule.description
    }
}
