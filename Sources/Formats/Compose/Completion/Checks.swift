// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// What no single key shows: names that nobody declared, values that contradict each other.
struct Checks {
    /// All services, also those that are off.
    let all: Mapping
    /// The merged files: what they declare.
    let declared: Value
    /// Services that are never up together may be here together.
    let isForNames: Bool
    /// As the request has it.
    let isForShowing: Bool

    func check(_ project: Project, _ findings: inout Findings) {
        let there = Set(project.services.map(\.name))
        for service in project.services {
            checkImage(service, &findings)
            checkNames(service, &findings)
            checkReferences(service, &findings)
            checkDependencies(service, there, &findings)
            checkHealth(service, &findings)
            Essentials.check(service, &findings)
            Amounts.check(service, &findings)
            Mounts.check(service, declared, &findings)
        }
        checkSources(project, &findings)
        if !isForNames { Ports.check(project, isForShowing: isForShowing, &findings) }
        if let cycle = DependencyCycle.find(project.services) {
            let place = project.services.first { $0.name == cycle[0] }?.place(of: "depends_on")
            findings.fail(
                .cycle, "dependency cycle between services: \(cycle.joined(separator: ", "))",
                key: Trail("services", cycle[0], "depends_on"), at: place)
        }
    }

    private func checkImage(_ service: Project.Service, _ findings: inout Findings) {
        guard service.image == nil, service.build == nil, service["provider"] == nil else { return }
        findings.fail(
            .missing, "the service has neither an `image` nor a `build`", key: Trail("services", service.name),
            at: service.place)
    }

    private func checkNames(_ service: Project.Service, _ findings: inout Findings) {
        let allowed = service.name.utf8.allSatisfy { byte in
            (0x30...0x39).contains(byte) || (0x61...0x7A).contains(byte | 0x20) || "._-".utf8.contains(byte)
        }
        if !allowed {
            findings.fail(
                .invalidValue, "a service name may contain only letters, digits, `.`, `_` and `-`",
                key: Trail("services", service.name), at: service.place)
        }
        if let restart = service["restart"]?.text, Project.Restart(restart) == nil {
            let words = ["no", "always", "unless-stopped", "on-failure"]
            refuse(restart == "false" ? "no" : restart, "restart", of: service, words, &findings)
        }
        let policies = ["always", "missing", "never", "build", "refresh", "daily", "weekly"]
        if let policy = service.pullPolicy, !policies.contains(policy), !policy.hasPrefix("every_") {
            refuse(policy, "pull_policy", of: service, policies, &findings)
        }
    }

    private func refuse(
        _ word: String, _ key: String, of service: Project.Service, _ words: [String], _ findings: inout Findings
    ) {
        let meant = words.contains(word) ? word : Suggestion.nearest(to: word, among: words)
        findings.fail(
            .invalidValue,
            "invalid value `\(service[key]?.text ?? "")`: expected one of \(words.joined(separator: ", "))",
            key: Trail("services", service.name, key), at: service.place(of: key), hint: meant.map { "use `\($0)`" })
    }

    private func checkReferences(_ service: Project.Service, _ findings: inout Findings) {
        if service.networkMode != nil, !service.networks.isEmpty {
            findings.fail(
                .conflict, "`network_mode` and `networks` cannot be used together",
                key: Trail("services", service.name, "network_mode"), at: service.place(of: "network_mode"))
        }
        let uses: [(key: String, section: String, names: [(String, Place)])] = [
            ("networks", "networks", (service["networks"]?.map?.entries ?? []).map { ($0.key, $0.value.place) }),
            ("secrets", "secrets", named(service["secrets"])), ("configs", "configs", named(service["configs"])),
            ("build", "secrets", named(service["build"]?["secrets"])),
        ]
        for (key, section, names) in uses {
            for (name, place) in names
            where declared[section]?.map?[name] == nil && !(key == "networks" && name == "default") {
                let nearest = Suggestion.nearest(to: name, among: declared[section]?.map?.keys ?? [])
                findings.fail(
                    .missing, "`\(name)` is not declared under `\(section)`", key: Trail("services", service.name, key),
                    at: place,
                    hint: nearest.map { "did you mean `\($0)`?" } ?? "add it to the top-level `\(section)` section")
            }
        }
    }

    private func named(_ list: Value?) -> [(String, Place)] {
        (list?.list ?? []).compactMap { entry in entry["source"]?.text.map { ($0, entry.place) } }
    }

    private func checkDependencies(_ service: Project.Service, _ there: Set<String>, _ findings: inout Findings) {
        for (name, need) in service["depends_on"]?.map?.entries ?? [] where !there.contains(name) {
            let trail = Trail("services", service.name, "depends_on")
            if all[name] == nil {
                let nearest = Suggestion.nearest(to: name, among: all.keys)
                findings.fail(
                    .missing, "service `\(name)` is not defined", key: trail, at: need.place,
                    hint: nearest.map { "did you mean `\($0)`?" })
            } else if need["required"]?.bool != false {
                let profiles = all[name]?.texts("profiles") ?? []
                findings.fail(
                    .missing, "service `\(name)` is not enabled", key: trail, at: need.place,
                    hint: profiles.first.map { "enable it with --profile \($0), or set `required: false`" })
            }
        }
        for (name, need) in service["depends_on"]?.map?.entries ?? [] {
            guard let text = need["condition"]?.text, Project.Dependency.Condition(rawValue: text) == nil else {
                continue
            }
            let words = ["service_started", "service_healthy", "service_completed_successfully"]
            findings.fail(
                .invalidValue, "invalid condition `\(text)`", key: Trail("services", service.name, "depends_on", name),
                at: need["condition"]?.place,
                hint: Suggestion.nearest(to: text, among: words).map { "did you mean `\($0)`?" }
                    ?? "use one of: \(words.joined(separator: ", "))")
        }
    }

    private func checkHealth(_ service: Project.Service, _ findings: inout Findings) {
        guard let test = service["healthcheck"]?["test"], let first = test.list?.first?.text,
            !["CMD", "CMD-SHELL", "NONE"].contains(first)
        else { return }
        findings.fail(
            .invalidValue, "the list must start with `CMD`, `CMD-SHELL` or `NONE`, not `\(first)`",
            key: Trail("services", service.name, "healthcheck", "test"), at: test.place)
    }

    private func checkSources(_ project: Project, _ findings: inout Findings) {
        for (section, sources, ways) in [
            ("secrets", project.secrets, ["file", "environment"]),
            ("configs", project.configs, ["file", "environment", "content"]),
        ] {
            for source in sources where source.content != .external && source["driver"] == nil {
                let said = ways.filter { source[$0] != nil }
                let trail = Trail(section, source.name)
                if said.count > 1 {
                    findings.fail(
                        .conflict, "\(said.joined(separator: " and ")) cannot be used together", key: trail,
                        at: source.place
                    )
                } else if said.isEmpty {
                    findings.fail(
                        .missing, "no source is specified for the content", key: trail, at: source.place,
                        hint: "set one of: \(ways.joined(separator: ", "))")
                } else if case .variable(let name, nil) = source.content,
                    project.extensions["x-hivemind"]?[section]?[source.name] == nil
                {
                    // A source with a stored name needs no variable: it keeps the value that the cluster has.
                    findings.note(
                        .unsetVariable, "environment variable `\(name)` is not set", key: trail,
                        at: source.place(of: "environment"))
                }
            }
        }
    }
}
