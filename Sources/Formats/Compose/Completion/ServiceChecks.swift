// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Numbers that are said twice, in the old words and under `deploy`.
enum Amounts {
    static func check(_ service: Project.Service, _ findings: inout Findings) {
        let deploy = service["deploy"]
        let (limits, reservations) = (deploy?["resources"]?["limits"], deploy?["resources"]?["reservations"])
        let twice: [(old: String, new: String, value: Value?)] = [
            ("scale", "deploy.replicas", deploy?["replicas"]),
            ("cpus", "deploy.resources.limits.cpus", limits?["cpus"]),
            ("mem_limit", "deploy.resources.limits.memory", limits?["memory"]),
            ("mem_reservation", "deploy.resources.reservations.memory", reservations?["memory"]),
            ("pids_limit", "deploy.resources.limits.pids", limits?["pids"]),
        ]
        for (old, new, value) in twice {
            guard let first = service[old], let value, first != value else { continue }
            findings.fail(
                .conflict, "`\(old)` and `\(new)` have different values", key: Trail("services", service.name, old),
                at: first.place, hint: "remove one of them")
        }
        let amount = service["scale"] ?? deploy?["replicas"]
        let trail = Trail("services", service.name, service["scale"] == nil ? "deploy" : "scale")
        if service.replicas < 0 {
            findings.fail(
                .invalidValue, "invalid number of replicas: \(service.replicas)", key: trail, at: amount?.place)
        } else if service.replicas > 1, let name = service.containerName {
            findings.fail(
                .conflict, "\(service.replicas) replicas cannot share the container name `\(name)`", key: trail,
                at: amount?.place,
                hint: "remove `container_name`; services reach each other by service name")
        }
    }
}

enum Mounts {
    static func check(_ service: Project.Service, _ declared: Value, _ findings: inout Findings) {
        let trail = Trail("services", service.name, "volumes")
        var targets = Set(service.temporary.map { String($0.prefix { $0 != ":" }) })
        for (index, entry) in (service["volumes"]?.list ?? []).enumerated() {
            guard let target = entry["target"]?.text else {
                findings.fail(.missing, "`target` is required", key: trail.then(index), at: entry.place)
                continue
            }
            if !targets.insert(target).inserted {
                findings.fail(
                    .conflict, "duplicate mount point `\(target)`", key: trail.then(index), at: entry.place)
            }
            guard let type = entry["type"]?.text, Project.Mount.Kind(rawValue: type) != nil else {
                findings.fail(
                    .missing, "`type` is required and must be bind, volume, tmpfs or image", key: trail.then(index),
                    at: entry["type"]?.place ?? entry.place)
                continue
            }
            let source = entry["source"]?.text
            if type == "bind", source == nil {
                findings.fail(.missing, "`source` is required", key: trail.then(index), at: entry.place)
            } else if type == "volume", let source, declared["volumes"]?.map?[source] == nil {
                let nearest = Suggestion.nearest(to: source, among: declared["volumes"]?.map?.keys ?? [])
                let hint =
                    source.contains("/") || source.contains(".")
                    ? "use `./\(source)` to mount a path"
                    : nearest.map { "did you mean `\($0)`?" } ?? "add `\(source):` to the top-level `volumes` section"
                findings.fail(
                    .missing, "volume `\(source)` is not declared", key: trail.then(index), at: entry.place,
                    hint: hint)
            }
        }
    }
}

/// Ports of the host, and names of containers, that only one can have.
enum Ports {
    private struct Taker {
        var service: String
        var address: String?
    }

    static func check(_ project: Project, isForShowing: Bool, _ findings: inout Findings) {
        var taken: [String: [Taker]] = [:]
        var names: [String: String] = [:]
        for service in project.services where service.replicas > 0 {
            if let name = service.containerName, let other = names.updateValue(service.name, forKey: name) {
                findings.fail(
                    .conflict, "container name `\(name)` is already used by service `\(other)`",
                    key: Trail("services", service.name, "container_name"),
                    at: service.place(of: "container_name"))
            }
            for (index, port) in service.ports.enumerated() where service.networkMode == nil {
                // Of a range, any free one is taken.
                guard let published = port.published, published.count == 1 else { continue }
                let key = "\(published.lowerBound)/\(port.kind.rawValue)"
                if let other = taken[key]?.first(where: { overlap($0.address, port.hostAddress) }) {
                    let who = other.service == service.name ? "the same service" : "`\(other.service)`"
                    let message = "host port \(published.lowerBound) is already published by \(who)"
                    let trail = Trail("services", service.name, "ports").then(index)
                    if isForShowing {
                        findings.note(.doubtful, message, key: trail, at: port.place)
                    } else {
                        let free = "\(min(published.lowerBound + 1, 65535)):\(port.target)"
                        findings.fail(
                            .conflict, message, key: trail, at: port.place,
                            hint: "publish another host port, such as \"\(free)\"")
                    }
                }
                taken[key, default: []].append(Taker(service: service.name, address: port.hostAddress))
            }
        }
    }

    private static func overlap(_ one: String?, _ other: String?) -> Bool {
        func isAll(_ address: String?) -> Bool { address == nil || address == "0.0.0.0" || address == "::" }
        guard let one, let other, one.contains(":") == other.contains(":") else { return one == nil || other == nil }
        return isAll(one) || isAll(other) || one == other
    }
}
