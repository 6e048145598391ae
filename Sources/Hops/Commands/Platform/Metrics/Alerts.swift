// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import HopsCluster
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

struct Alerts: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "alerts", abstract: "[internal] List active alerts.",
        discussion: "It merges Hivemind's alerts with those of Alertmanager, or else Prometheus. "
            + "If a source fails, it prints the other's alerts and then fails.")
    enum Source: String, CaseIterable, ExpressibleByArgument { case alertmanager, prometheus, hivemind }

    @Flag(help: "Include alerts that are silenced, inhibited or pending.") var all = false
    @Option(help: "Address of Alertmanager (default: find it).") var url: String?
    @Option(help: "Ask only this source.") var source: Source?
    @OptionGroup var options: ClusterOptions

    private struct Alert: Encodable {
        var name, state: String
        var severity, namespace, since, summary: String?
        var labels: Value
        var source: String
    }

    func run() throws {
        guard url == nil || source != .hivemind else {
            throw HopsError(.invalid, "give only one of --url and --source hivemind")
        }
        let platform = try options.platform(url: url)
        // An admin who names no namespace sees all of them.
        var own = options.namespace ?? platform.cluster?.address.namespace
        if (try? platform.identity())?.namespace != nil { own = try platform.namespace() }
        var replies: [Result<[Alert], any Error>] = []
        if source != .hivemind { replies.append(Result { try serviceAlerts(on: platform) }) }
        if source == .hivemind || source == nil && platform.cluster != nil {
            replies.append(Result { try hivemindAlerts(on: platform) })
        }
        var (alerts, failures) = ([Alert](), [HopsError]())
        for reply in replies {
            do { alerts += try reply.get() } catch { failures.append(HopsError(wrapping: error)) }
        }
        alerts = alerts.filter { (all || $0.state == "firing") && (own == nil || $0.namespace ?? own == own) }
        // After a failure, an empty list would read as an all-clear.
        if failures.isEmpty || !alerts.isEmpty { try print(alerts.sorted { $0.name < $1.name }) }
        guard let failure = failures.last else { return }
        for other in failures.dropLast() where other.message != failure.message { Output.warn(other.message) }
        throw failure
    }

    private func print(_ alerts: [Alert]) throws {
        try options.output.list(alerts, ["ALERT", "STATE", "SEVERITY", "AGE", "SOURCE", "LABELS", "SUMMARY"]) {
            let labels = ($0.labels.members ?? []).filter { !["alertname", "severity"].contains($0.name) }
            let start = $0.since.flatMap(HopsModel.Timestamp.init(parsing:))
            return [
                $0.name, $0.state, $0.severity ?? "-", start.map { age(since: $0.microseconds / 1000) } ?? "-",
                $0.source, labels.map { "\($0.name)=\($0.value.plainText)" }.joined(separator: ","), $0.summary ?? "",
            ]
        }
    }

    private func serviceAlerts(on platform: Platform) throws -> [Alert] {
        func ask(_ address: ServiceAddress) throws -> [Alert] {
            try platform.suggestingHivemind {
                let http = try ServiceHTTP(address)
                let reply =
                    try address.kind == .alertmanager
                    ? http.json("GET", "/api/v2/alerts") : http.json("GET", "/api/v1/alerts")["data"]?["alerts"]
                return try parse(reply, from: http, source: address.kind.rawValue)
            }
        }
        if let source { return try ask(platform.require(source == .prometheus ? .prometheus : .alertmanager)) }
        if let address = try platform.find(.alertmanager) { return try ask(address) }
        if let address = try platform.find(.prometheus, usingFlag: false) {
            let others = platform.cluster == nil ? "" : " and Hivemind"
            Platform.fallback(from: .alertmanager, to: "the alerts of Prometheus" + others)
            return try ask(address)
        }
        try platform.fallBack(from: .alertmanager, to: "Hivemind's alerts")
        return []
    }

    private func hivemindAlerts(on platform: Platform) throws -> [Alert] {
        try platform.hivemindAlerts().map {
            Alert(
                name: $0.rule, state: $0.isSilenced ? "suppressed" : "firing", namespace: $0.namespace,
                since: $0.since, summary: Secrets.masked($0.message),
                labels: [$0.kind: .text($0.name)], source: "hivemind")
        }
    }

    /// Alertmanager and Prometheus differ only in the names of the state and the start.
    private func parse(_ reply: Value?, from http: ServiceHTTP, source: String) throws -> [Alert] {
        guard let items = reply?.list else { throw http.unexpected() }
        return try items.map { item in
            guard let labels = item["labels"], let state = (item["status"]?["state"] ?? item["state"])?.plainText else {
                throw http.unexpected()
            }
            let summary = ["summary", "description", "message"].compactMap { item["annotations"]?[$0]?.plainText }.first
            return Alert(
                name: labels["alertname"]?.plainText ?? "", state: state == "active" ? "firing" : state,
                severity: labels["severity"]?.plainText, namespace: labels["namespace"]?.plainText,
                since: (item["startsAt"] ?? item["activeAt"])?.plainText, summary: summary.map { Secrets.masked($0) },
                labels: .object((labels.members ?? []).map { .init($0.name, Secrets.masked($0.value)) }), source: source
            )
        }
    }
}
