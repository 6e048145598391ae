// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Model
internal import Orchestrator
internal import Store

/// A task cannot resolve a host name that it needs. Apps also probe for optional names, so a failed lookup alone is no finding.
enum UnknownName {
    /// The likely intention behind an unknown name.
    private struct Meaning {
        var cause: String
        var host: String?
        var fix: Hint?
    }

    private static let errorWords: [String] = [
        "bad address", "resolv", "enotfound", "eai_", "no such host", "not known", "unknown host", "unknownhost",
        "host not found", "translate host", "getaddrinfo", "nxdomain", "servfail", "name resolution",
        "unknown server host",
    ]

    static func find(_ facts: Facts) throws -> [Finding] {
        let missed: [(task: TaskRow, misses: [NetworkObservation.Miss])] = facts.apps.flatMap(facts.callers).map {
            task in
            (
                task,
                (facts.observed.nodes[task.node]?.network?.misses ?? []).filter { $0.source == task.address }
                    + missesInZone(task, facts)
            )
        }
        guard missed.contains(where: { !$0.misses.isEmpty }) else { return [] }
        let services: [ServiceRow] = try facts.state.services().filter { !$0.removed }
        let externals: [ObjectKey] = try facts.state.externalServices().map(\.key)
        return missed.flatMap { task, misses -> [Finding] in
            misses.compactMap { miss -> Finding? in
                guard facts.isCurrent(miss.at, for: task),
                    !externals.contains(task.app.sibling(miss.name)),
                    !exists(miss.name, for: task.app, services)
                else { return nil }
                return finding(miss, task, services, facts).map { facts.dated($0, of: task) }
            }
        }.onePerCause
    }

    /// The name server records only the queries that it passes on. For its own zone, the log shows the failure.
    private static func missesInZone(_ task: TaskRow, _ facts: Facts) -> [NetworkObservation.Miss] {
        let lines: [TaskLogLine] = facts.log(of: task, since: task.createdAt, containing: errorWords)
        guard let last = lines.last, let name = words(last.text).first(where: { $0.hasSuffix(".\(NameTable.zone)") }),
            let first = lines.first(where: { words($0.text).contains(name) })
        else { return [] }
        return [NetworkObservation.Miss(name, by: task.address, isDenied: true, firstAt: first.at, at: last.at)]
    }

    private static func finding(
        _ miss: NetworkObservation.Miss, _ task: TaskRow, _ services: [ServiceRow], _ facts: Facts
    )
        -> Finding?
    {
        let name: String = miss.name
        let settings: [HostSetting] = HostSetting.all(naming: [name], in: task.spec)
        // Python and others do not print the name.
        let log: [String] = facts.log(of: task, since: miss.at + -5_000, containing: errorWords).map(\.text)
            .filter { !settings.isEmpty || words($0).contains(name) }
        let meaning: Meaning? = meaning(of: name, for: task.app, services, facts)
        let isRepeated: Bool =
            miss.at - max(miss.firstAt, task.createdAt) >= 1_000 && facts.isAfterStart(miss.at, of: task)
        let isBare: Bool = !name.contains(".")
        let isNeeded: Bool = !log.isEmpty || meaning != nil && (isBare || !settings.isEmpty)
        guard facts.isTroubled(task) ? isNeeded || !settings.isEmpty : isNeeded && isRepeated else { return nil }
        var finding: Finding = Finding("name_not_found", facts.object(of: task), "cannot resolve `\(name)`: ")
        finding.reasonCode = .nameNotFound
        finding.guess = log.isEmpty && (meaning == nil || settings.isEmpty)
        if finding.guess, !facts.isTroubled(task) { finding.severity = .note }
        if name == "host.docker.internal" {
            finding.message += "only Docker Desktop defines this name"
            finding.setFix(
                "map it to the node",
                command: task.app.update(service: task.service, [("add-host", "\(name):\(ExtraHost.gateway)")]))
        } else if let meaning {
            finding.message += meaning.cause
            finding.setFix(meaning.host.map { "use the host name `\($0)`" } ?? meaning.fix)
        } else if isBare {
            finding.message += "no app or service in namespace `\(task.app.namespace)` has this name"
            finding.setFix("correct the host name, or deploy an app with this name")
            let siblings: [String] = services.filter { $0.app == task.app && $0.name != task.service }.map(\.name)
            if !siblings.isEmpty {
                finding.evidence = ["the app's other services: \(siblings.prefix(6).joined(separator: ", "))"]
            }
        } else {
            // A node whose DNS servers fail has its own finding.
            let failures: Int64 = facts.observed.nodes[task.node]?.lookups?.failuresInRow ?? 0
            guard miss.isDenied || failures < NodeResolver.failuresMin || mayBeService(name) else { return nil }
            // Only the end of the lookups shows that an outside name works again.
            guard facts.now - miss.at < 30_000 || task.status.pid == nil else { return nil }
            finding.message +=
                miss.isDenied ? "the DNS server says that it does not exist" : "the DNS server gave no answer"
            finding.setFix(
                miss.isDenied ? "correct the host name" : "check the host name, and the DNS servers of the node")
            if mayBeService(name) {
                finding.message += ", and namespace `\(task.app.namespace)` has no such service"
                finding.setFix(
                    "correct the host name; a service of another namespace is `SERVICE.APP.NAMESPACE.\(NameTable.zone)`"
                )
            }
        }
        HostSetting.change(settings, of: task, host: meaning?.host, in: &finding)
        return log.isEmpty ? finding : finding.showing(log.suffix(1), of: task)
    }

    /// Whether a name has the form `SERVICE.APP`, and not that of a common domain.
    static func mayBeService(_ name: String) -> Bool {
        let labels: [Substring] = name.split(separator: ".")
        return labels.count == 2 && !["com", "org", "net", "io"].contains(labels[1])
    }

    private static func words(_ line: String) -> [String] {
        line.lowercased().split { !$0.isLetter && !$0.isNumber && !"-_.".contains($0) }
            .map { String($0.hasSuffix(".") ? $0.dropLast() : $0) }
    }

    /// Whether a service has got the name since the lookup.
    private static func exists(_ name: String, for caller: ObjectKey, _ services: [ServiceRow]) -> Bool {
        services.contains { service in
            let isNeighbour: Bool = service.app.namespace == caller.namespace
            if isNeighbour,
                name == "\(service.name).\(service.app.name)" || service.spec.aliases?.contains(name) == true
            {
                return true
            }
            if service.app == caller, service.name == name { return true }
            let long: String = "\(service.app.name).\(service.app.namespace)"
            guard isNeighbour && name == service.app.name || name == long || name.hasPrefix("\(long).svc") else {
                return false
            }
            return service.name == service.app.name || services.count { $0.app == service.app } == 1
        }
    }

    private static func meaning(of name: String, for caller: ObjectKey, _ services: [ServiceRow], _ facts: Facts)
        -> Meaning?
    {
        let labels: [String] = name.split(separator: ".").map(String.init)
        let own: [String] = Array(labels.dropLast(name.hasSuffix(".\(NameTable.zone)") ? 2 : 0))
        if own.count == 2 || own.count == 3 {
            let app = ObjectKey(namespace: own.count == 3 ? own[2] : caller.namespace, name: own[1])
            let names: [String] = services.filter { $0.app == app && facts.isVisible(app.namespace) }.map(\.name)
            if !names.contains(own[0]), let near = Suggestion.nearest(to: own[0], among: names) {
                return Meaning(
                    cause: "app `\(app.name)` has no service `\(own[0])`",
                    host: ([near] + labels.dropFirst()).joined(separator: "."))
            }
        }
        // `db.example.org` is not meant to be the service `db`.
        guard let first = labels.first, labels.count == 1 || mayBeService(name) || labels.contains("svc")
        else { return nil }
        func host(_ service: ServiceRow) -> String { HostSetting.host(of: service, among: services, from: caller) }
        let neighbours: [ServiceRow] = services.filter { $0.app.namespace == caller.namespace }
        let named: [ServiceRow] = neighbours.filter { $0.name == first }
        if let other = named.first {
            return Meaning(
                cause: "`\(first)` is a service of app `\(other.app.name)`", host: named.count == 1 ? host(other) : nil,
                fix: "use the host name `\(first).APP`")
        }
        let parts: [ServiceRow] = neighbours.filter { $0.app.name == first }
        if parts.count > 1 {
            return Meaning(
                cause: "app `\(first)` has several services",
                fix: "use one of the host names \(parts.prefix(4).map { "`\(host($0))`" }.joined(separator: ", "))")
        }
        // A caller that is bound to its namespace learns nothing about the others.
        let foreign: [ServiceRow] = services.filter {
            facts.isVisible($0.app.namespace) && ($0.app.name == first || $0.name == first)
        }
        if let other = foreign.first {
            return Meaning(
                cause:
                    "`\(first)` is in \(other.app.namespace == caller.namespace ? "this" : "another") namespace, `\(other.app.namespace)`",
                host: foreign.count == 1 ? host(other) : nil,
                fix: "use the host name `APP.NAMESPACE` or `SERVICE.APP.NAMESPACE.\(NameTable.zone)`")
        }
        let known: [ServiceRow] = neighbours.filter { $0.app == caller } + neighbours.filter { $0.app != caller }
        if let same = known.first(where: { first.replacing("_", with: "-") == "\($0.app.name)-\($0.name)-1" }) {
            return Meaning(cause: "it is the name that Docker Compose gives a container", host: host(same))
        }
        guard labels.count == 1 else { return nil }
        let spellings: [String] = known.map { ($0.app == caller ? $0.name : $0.app.name).replacing("-", with: "_") }
        guard let near = Suggestion.nearest(to: name, among: spellings), let place = spellings.firstIndex(of: near)
        else { return nil }
        return Meaning(cause: "the closest name is `\(host(known[place]))`", host: host(known[place]))
    }
}
