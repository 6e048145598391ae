// SPDX-License-Identifier: Apache-2.0
internal import DockerHTTP
internal import JSONTree
internal import Model
internal import Store

package struct DockerEvent: Sendable {
    var type: String
    var action: String
    var id: String
    var namespace: String?
    var attributes: [String: String]
    /// Set by `EventLog`, and different for each event.
    var nanoseconds: Int64 = 0

    /// - Parameter namespace: nil hides the event from limited sockets.
    package init(type: String, action: String, id: String, namespace: String?, attributes: [String: String] = [:]) {
        self.type = type
        self.action = action
        self.id = id
        self.namespace = namespace
        self.attributes = attributes
    }

    package init(_ action: String, _ container: DockerContainer, _ extra: [String: String] = [:]) {
        self.init(type: "container", action: action, id: container.id, namespace: container.namespace)
        attributes = container.labels.merging(extra) { $1 }
        attributes["name"] = container.name
        attributes["image"] = container.image
    }

    static func between(_ old: ContainerSnapshot, _ new: ContainerSnapshot) -> [DockerEvent] {
        func volumes(_ action: String, of one: ContainerSnapshot, notIn other: ContainerSnapshot) -> [DockerEvent] {
            one.volumes.values.filter { other.volumes[$0.key]?.name != $0.name }.map {
                DockerEvent(
                    type: "volume", action: action, id: $0.name, namespace: $0.key.namespace,
                    attributes: ["driver": "local"])
            }
        }
        var events: [DockerEvent] = volumes("create", of: new, notIn: old)
        for gone in old.containers where new[gone.id] == nil {
            var ended: DockerContainer = gone
            ended.state = .exited
            ended.exitCode = gone.task.flatMap { new.exitCodes[$0] } ?? gone.exitCode
            events += changes(from: gone, to: ended, exits: new.exits[gone.task] ?? []) + [DockerEvent("destroy", gone)]
        }
        for container in new.containers.reversed() {
            events += changes(from: old[container.id], to: container, exits: new.exits[container.task] ?? [])
        }
        return events + volumes("destroy", of: old, notIn: new)
    }

    /// A short run may start and end between two snapshots. It still gets its `start` and its `die`.
    private static func changes(from old: DockerContainer?, to new: DockerContainer, exits: [ContainerExit])
        -> [DockerEvent]
    {
        var events: [DockerEvent] = old == nil ? [DockerEvent("create", new)] : []
        func add(_ action: String, _ extra: [String: String] = [:]) { events.append(DockerEvent(action, new, extra)) }
        func die(_ exit: ContainerExit? = nil) {
            if exit?.isOutOfMemory ?? new.isOutOfMemory { add("oom") }
            add("die", ["exitCode": String(exit?.code ?? new.exitCode)])
        }
        if let old, old.name != new.name { add("rename", ["oldName": "/\(old.name)"]) }
        let wasUp: Bool = old?.isUp == true
        // A returning node may report a corrected start time.
        let isLostRun: Bool =
            new.state == .dead || old?.state == .dead && (old?.attempt == new.attempt || new.state == .restarting)
        let hasStarted: Bool =
            !isLostRun && new.startedAt != nil && new.startedAt != old?.startedAt && !new.hasProcess(of: old)
        let isNewRun: Bool = hasStarted || new.isUp && !wasUp
        // The exit of a standalone container may be recorded before or after its state changes, so only the record counts.
        if !new.isStandalone || new.state == .dead {
            if wasUp, isNewRun || !new.isUp { die() }
            if isNewRun { add("start") }
            if isNewRun, !new.isUp { die() }
        } else {
            for exit in exits {
                if exit.attempt != old?.attempt { add("start") }
                if exit.attempt != old?.attempt || old?.state != .dead { die(exit) }
            }
            if isNewRun, new.attempt != nil, new.attempt != exits.last?.attempt { add("start") }
        }
        if wasUp, new.state == .exited, old?.isStopping == true || new.isStopping { add("stop") }
        guard new.isUp else { return events }
        let before: DockerContainer? = isNewRun ? nil : old
        if (before?.state == .paused) != (new.state == .paused) { add(new.state == .paused ? "pause" : "unpause") }
        if new.isDraining {
            // Apart from `start` and `die`, only this event makes Traefik list the containers again.
            if before?.isDraining != true { add("health_status: unhealthy") }
        } else if new.health != before?.health ?? .starting, !new.isStopping, before != nil || new.health != .none {
            add("health_status: \(new.health == .none ? "healthy" : new.health.rawValue)")
        }
        return events
    }

    static let filterKeys: Set<String> = [
        "type", "event", "label", "scope", "image", "container", "network", "volume", "daemon", "plugin", "node",
        "service", "secret", "config",
    ]

    func matches(_ filters: DockerFilters) -> Bool {
        Self.filterKeys.allSatisfy { key in
            key == "label" ? filters.allows(labels: attributes) : filters.allows(key) { matches(key, $0) }
        }
    }

    private func matches(_ key: String, _ value: String) -> Bool {
        switch key {
        case "type": return type == value
        case "event": return action == value || action.hasPrefix("\(value): ")
        case "scope": return value == "local"
        case "image":
            let name: String = attributes[type == "image" ? "name" : "image"] ?? ""
            return name == value || name.hasPrefix("\(value):") || type == "image" && id == value
        default:
            return type == key
                && (id.hasPrefix(value) || [value, "\(id.prefix(12))_\(value)"].contains(attributes["name"]))
        }
    }

    var json: JSONValue {
        var members: [String: JSONValue] = [
            "Type": .text(type), "Action": .text(action), "scope": "local", "timeNano": .integer(nanoseconds),
            "time": .integer(nanoseconds / 1_000_000_000),
            "Actor": ["ID": .text(id), "Attributes": .texts(attributes)],
        ]
        if type == "container" || type == "image" { members.merge(["status": .text(action), "id": .text(id)]) { $1 } }
        if type == "container" { members["from"] = .text(attributes["image"] ?? "") }
        return .object(members)
    }
}
