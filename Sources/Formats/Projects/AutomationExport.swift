// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// Writes the keys that `AutomationMapping` and `HookMapping` read.
enum AutomationExport {
    /// The entries of a service's `x-hivemind`.
    static func entries(of spec: ServiceSpec, app: String) -> [String: JSONValue] {
        guard let all = spec.automation else { return [:] }
        var entries: [String: JSONValue] = [:]
        var schedules: [String: JSONValue] = [:]
        for item in all.schedules ?? [] {
            var key: String = item.name.hasPrefix("\(app)-") ? String(item.name.dropFirst(app.count + 1)) : item.name
            while schedules[key] != nil { key += "-2" }
            schedules[key] = schedule(item, isNamed: AutomationMapping.scheduleName(key, app: app) != item.name)
        }
        if !schedules.isEmpty { entries["schedules"] = .object(schedules) }
        entries["backups"] = all.backups.map { .array($0.map(backup)) }
        entries["standbys"] = all.standbys.map { .array($0.map(standby)) }
        entries["no_cluster_backup"] = words(all.noClusterBackup)
        entries["autoscale"] = all.autoscale.map(autoscale)
        entries["auto_update"] = text(all.autoUpdate)
        return entries
    }

    /// - Parameter command: the hook of an app that was imported from Kubernetes.
    static func hooks(_ hooks: [LifecycleHook]?, command: [String]?) -> JSONValue? {
        let all: [LifecycleHook] = (command.map { [LifecycleHook(command: $0)] } ?? []) + (hooks ?? [])
        guard !all.isEmpty else { return nil }
        return .array(
            all.map { (hook: LifecycleHook) -> JSONValue in
                object([
                    "command": words(hook.command), "user": text(hook.user),
                    "working_dir": text(hook.workingDirectory), "environment": variables(hook.environment),
                    "privileged": hook.privileged.map(JSONValue.bool),
                ])
            })
    }

    private static func schedule(_ item: DeclaredSchedule, isNamed: Bool) -> JSONValue {
        object([
            "cron_name": text(isNamed ? item.name : nil), "schedule": text(item.schedule), "zone": text(item.zone),
            "command": words(item.command), "entrypoint": words(item.entrypoint), "user": text(item.user),
            "working_dir": text(item.workingDirectory), "environment": variables(item.environment),
            "overlap": text(item.overlap?.rawValue), "window": time(item.windowMilliseconds),
            "retries": number(item.retries), "retry_pause": time(item.retryPauseMilliseconds),
            "deadline": time(item.deadlineMilliseconds),
        ])
    }

    private static func backup(_ item: DeclaredBackup) -> JSONValue {
        let rule: VolumeBackupRule = item.rule
        return object([
            "volume": text(item.mount), "schedule": text(rule.schedule), "zone": text(rule.zone),
            "to": text(rule.directory), "keep": number(rule.retention.chosen), "before": text(rule.before),
            "after": text(rule.after), "credentials": text(rule.bucket?.credentials),
            "endpoint": text(rule.bucket?.endpoint), "region": text(rule.bucket?.region),
            "init": rule.creates.map(JSONValue.bool), "freeze": rule.freeze.map(JSONValue.bool),
            "test_schedule": text(rule.testSchedule),
        ])
    }

    private static func standby(_ item: DeclaredStandby) -> JSONValue {
        object([
            "volume": text(item.mount), "every": time(item.everySeconds * 1000),
            "failover": text(item.failover.rawValue), "node": text(item.node),
        ])
    }

    private static func autoscale(_ rule: AutoscaleRequest) -> JSONValue {
        object([
            "min": number(rule.min), "max": number(rule.max), "cpu": number(rule.cpuPercent),
            "memory": number(rule.memoryPercent), "requests": number(rule.requestsPerSecond),
            "command": words(rule.command), "per_replica": number(rule.perReplica),
            "command_in": text(rule.commandService), "idle": time(rule.idleMilliseconds),
        ])
    }

    private static func object(_ members: [String: JSONValue?]) -> JSONValue {
        .object(members.compactMapValues { $0 })
    }

    private static func text(_ text: String?) -> JSONValue? { text.map { .text($0) } }

    private static func words(_ words: [String]?) -> JSONValue? { words.map { .array($0.compactMap(text)) } }

    private static func variables(_ all: [String: String]?) -> JSONValue? { all.map { object($0.mapValues(text)) } }

    private static func number(_ number: Int?) -> JSONValue? { number.map { .integer(Int64($0)) } }

    private static func time(_ milliseconds: Int64?) -> JSONValue? {
        milliseconds.map { .text(DurationText.text(milliseconds: $0)) }
    }
}
