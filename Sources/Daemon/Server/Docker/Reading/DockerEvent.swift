// SPDX-License-Identifier: Apache-2.0
internal import BaseText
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
        attributes = Self.limited(container.labels).merging(extra) { $1 }
        attributes["name"] = container.name
        attributes["image"] = container.image
    }

    /// The node keeps thousands of events, so each has only the shortest labels that fit into 16 KiB.
    static func limited(_ labels: [String: String]) -> [String: String] {
        var (kept, room): ([String: String], Int) = ([:], 16 << 10)
        let sizes: [(Int, String)] = labels.map { ($0.key.utf8.count + $0.value.utf8.count + 64, $0.key) }
        for (size, name) in sizes.sorted(by: <) where size <= room {
            room -= size
            kept[name] = labels[name]
        }
        return kept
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
        events = events.flatMap { (event: DockerEvent) -> [DockerEvent] in
            guard event.action == "start" || event.action == "die" else { return [event] }
            let snapshot: ContainerSnapshot = new[event.id] == nil ? old : new
            guard let container = snapshot[event.id] else { return [event] }
            let related: [DockerEvent] = attachments(of: container, starts: event.action == "start", snapshot)
            return event.action == "start" ? related + [event] : [event] + related
        }
        return events + volumes("destroy", of: old, notIn: new)
    }

    /// A container joins its networks and mounts its volumes for each run.
    private static func attachments(of container: DockerContainer, starts: Bool, _ snapshot: ContainerSnapshot)
        -> [DockerEvent]
    {
        var events: [DockerEvent] = container.networks.map { (network: DockerContainer.Network) -> DockerEvent in
            let driver: String = ["host": "host", "none": "null"][network.name] ?? "bridge"
            return DockerEvent(
                type: "network", action: starts ? "connect" : "disconnect", id: network.id,
                namespace: container.namespace,
                attributes: ["container": container.id, "name": network.name, "type": driver])
        }
        for mount in container.spec.mounts {
            guard case .volume(let stored) = mount.source else { continue }
            let name: String = snapshot.volumes[ObjectKey(namespace: container.namespace, name: stored)]?.name ?? stored
            var attributes: [String: String] = ["container": container.id, "driver": "local"]
            if starts { attributes.merge(["destination": mount.target, "read/write": String(!mount.readOnly)]) { $1 } }
            events.append(
                DockerEvent(
                    type: "volume", action: starts ? "mount" : "unmount", id: name, namespace: container.namespace,
                    attributes: attributes))
        }
        return events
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
        let isKilled: Bool = new.spec.standalone?.stop?.signal == "SIGKILL"
        if wasUp, !isKilled, new.state == .exited, old?.isStopping == true || new.isStopping { add("stop") }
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
            let name: String = attributes["name"] ?? ""
            return type == key && (id.hasPrefix(value) || name.hasPrefix(value) || name == "\(id.prefix(12))_\(value)")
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
