// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import BaseText
internal import Model

/// An object of the API under the names that `docker ps --format` and its like have for what it says. Pure.
struct DockerRow {
    /// Its own names count, too.
    let own: [String: JSONValue]
    let now: Timestamp

    /// All there are; each object has some of them.
    private static let names = [
        "ID", "Name", "Names", "Image", "State", "Status", "Ports", "Repository", "Tag", "Digest", "Size", "CreatedAt",
        "CreatedSince", "RunningFor", "Labels", "Driver", "Mountpoint", "Replicas", "Hostname", "Container", "CPUPerc",
        "MemUsage", "MemPerc", "NetIO", "BlockIO", "PIDs",
    ]

    /// Nil where it says nothing of the kind; all of it for an empty path.
    func field(_ path: [String]) -> JSONValue? {
        guard let first = path.first else { return .object(known) }
        if let found = inspected(path.joined(separator: ".")) { return found }
        if path.count == 1, let found = text(first) { return .text(found) }
        return own[first].map { $0.member(path.dropFirst()) }
    }

    /// The error for a field that nothing of its kind has.
    func refusal(of path: [String]) -> CLIError {
        .usage(
            "unknown field `\(path.joined(separator: "."))`",
            hint: "use one of \(known.keys.sorted().joined(separator: ", ")), or a field of -o json")
    }

    private var known: [String: JSONValue] {
        var known: [String: JSONValue] = [:]
        for name in Self.names {
            if let found = text(name) { known[name] = .text(found) }
        }
        return known
    }

    // MARK: - Of lists

    /// Nil where nothing of the kind is said.
    private func text(_ name: String) -> String? {
        switch name {
        // By which verbs find it, as with -q.
        case "ID": return said("id") ?? said("task") ?? said("name")
        case "Name", "Names": return taskName ?? said("name")
        case "Container": return said("cpu_percent") == nil ? nil : taskName
        case "Hostname": return said("role") == nil ? nil : said("name")
        case "Image": return said("image")
        case "State": return state
        case "Status": return status
        case "Ports": return ports
        case "Repository": return image?.repository
        case "Tag": return image?.tag
        case "Digest": return said("digest")
        case "Size": return size
        case "CreatedAt": return said("created_at")
        case "CreatedSince", "RunningFor": return age("created_at").map { "\($0) ago" }
        case "Labels": return labels
        case "Driver": return said("driver")
        case "Mountpoint": return said("driver") == nil ? nil : said("path")
        case "Replicas": return replicas
        default: return usage(name)
        }
    }

    private var taskName: String? {
        guard let app = said("app"), let service = said("service"), let task = said("task") ?? said("id") else {
            return nil
        }
        let replica: Int? = said("replica").flatMap { Int($0) }
        return AppLogLine.name(app: app, service: service, replica: replica, task: TaskID(task))
    }

    private var state: String? {
        if case .bool(true)? = own["stopped"] { return "stopped" }
        return said("state") ?? said("status")
    }

    /// `Up 5h (healthy)`, `Exited (1)`
    private var status: String? {
        // Only tasks have a container.
        guard own["container_id"] != nil else { return state }
        switch state {
        case "running":
            let up = "Up \(age("started_at") ?? "0s")"
            switch said("health") ?? "none" {
            case "none": return up
            case "starting": return "\(up) (health: starting)"
            case let health: return "\(up) (\(health))"
            }
        case "stopped", "failed": return number("exit_code").map { "Exited (\($0))" } ?? state
        default: return state
        }
    }

    /// `0.0.0.0:8080->80/tcp, 53/udp`
    private var ports: String? {
        guard case .array(let all)? = own["ports"] else { return nil }
        var texts: [String] = []
        for port in all {
            guard case .object = port else {
                texts.append(port.plainText)
                continue
            }
            let inner = "\(port.member(["container_port"]).plainText)/\(port.member(["protocol"]).plainText)"
            let outer = port.member(["host_port"]).plainText
            let address = port.member(["host_address"]).plainText
            texts.append(outer.isEmpty ? inner : "\(address.isEmpty ? "0.0.0.0" : address):\(outer)->\(inner)")
        }
        return texts.joined(separator: ", ")
    }

    /// Docker leaves out that an image is of its hub.
    private var image: (repository: String, tag: String)? {
        guard said("digest") != nil, var name = said("name") else { return nil }
        for prefix in ["docker.io/library/", "docker.io/"] where name.hasPrefix(prefix) {
            name.removeFirst(prefix.count)
        }
        name = String(name.prefix { $0 != "@" })
        guard let colon = name.lastIndex(of: ":"), !name[colon...].contains("/") else { return (name, "<none>") }
        return (String(name[..<colon]), String(name[name.index(after: colon)...]))
    }

    private var size: String? {
        // That of a volume is its limit.
        guard own["driver"] == nil else { return number("used_bytes").map { Format.bytes($0) } ?? "N/A" }
        return number("size_bytes").map { Format.bytes($0) }
    }

    private var labels: String? {
        guard let all = own["labels"] ?? own["spec"]?.member(["labels"]) else { return nil }
        // A service without any leaves them out.
        guard case .object(let labels) = all else { return "" }
        var texts: [String] = []
        for (name, value) in labels { texts.append("\(name)=\(value.plainText)") }
        return texts.sorted().joined(separator: ",")
    }

    private var replicas: String? {
        guard let counts = own["replicas"], case .object = counts else { return nil }
        return "\(counts.member(["running"]).plainText)/\(counts.member(["desired"]).plainText)"
    }

    /// Of `docker stats`.
    private func usage(_ name: String) -> String? {
        func pair(_ first: String, _ second: String) -> String? {
            guard let first = number(first), let second = number(second) else { return nil }
            return "\(Format.bytes(first)) / \(Format.bytes(second))"
        }
        switch name {
        case "CPUPerc": return real("cpu_percent").map { "\(UsageText.percent($0))%" }
        case "MemUsage": return pair("memory_bytes", "memory_limit_bytes")
        case "MemPerc":
            guard let used = real("memory_bytes"), let limit = real("memory_limit_bytes") else { return nil }
            return limit > 0 ? "\(UsageText.percent(used * 100 / limit))%" : "0.0%"
        case "NetIO": return pair("network_received_bytes", "network_sent_bytes")
        case "BlockIO": return pair("disk_read_bytes", "disk_written_bytes")
        case "PIDs": return number("processes").map { String($0) }
        default: return nil
        }
    }

    // MARK: - Of `docker inspect`

    private func inspected(_ path: String) -> JSONValue? {
        switch path {
        case "Id": return own["id"] ?? own["config_digest"] ?? own["name"]
        case "Created": return own["created_at"]
        case "State.Status": return state.map { JSONValue.text($0) }
        case "State.Running": return state.map { JSONValue.bool($0 == "running") }
        case "State.Pid": return own["pid"]
        case "State.ExitCode": return own["exit_code"]
        case "State.StartedAt": return own["started_at"]
        case "State.Health.Status": return own["health"]
        case "RestartCount": return own["restarts"]
        case "Config.Image": return own["image"]
        case "Config.Labels": return own["labels"]
        case "NetworkSettings.IPAddress": return address
        case "NetworkSettings.Networks": return address.map { JSONValue.array([.object(["IPAddress": $0])]) }
        default: return nil
        }
    }

    /// Of an app it is the one that its name leads to.
    private var address: JSONValue? { own["vip"] ?? own["address"] }

    // MARK: - Values

    private func said(_ key: String) -> String? {
        guard let text = own[key]?.plainText, !text.isEmpty else { return nil }
        return text
    }

    private func number(_ key: String) -> Int64? { said(key).flatMap { Int64($0) } }
    private func real(_ key: String) -> Double? { said(key).flatMap { Double($0) } }

    private func age(_ key: String) -> String? {
        said(key).flatMap { Timestamp($0) }.flatMap { Format.age($0, now: now) }
    }
}
