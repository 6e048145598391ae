// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import ArgumentParser
internal import HopsCluster
internal import HopsModel
internal import HopsPlatform
internal import HopsPlatformCommands
internal import HopsTerminal
internal import Model

struct Alerts: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "alerts", abstract: "[internal] List active alerts.",
        discussion: "It asks Alertmanager, or else Prometheus, or else Hivemind.")
    @Flag(help: "Include alerts that are silenced, inhibited or pending.") var all = false
    @Option(help: "Address of Alertmanager (default: find it).") var url: String?
    @OptionGroup var options: ClusterOptions

    private struct Alert: Encodable {
        var name, state: String
        var severity, namespace, since, summary: String?
        var labels: Value
    }

    func run() throws {
        let platform = try options.platform(url: url)
        let (found, source) = try alerts(on: platform)
        // An admin who names no namespace sees all of them.
        var own = options.namespace ?? platform.cluster?.address.namespace
        if try platform.isClusterResponding(), try platform.identity().namespace != nil {
            own = try platform.namespace()
        }
        let alerts = found.filter { (all || $0.state == "firing") && (own == nil || $0.namespace ?? own == own) }
        try options.output.list(
            alerts.sorted { $0.name < $1.name }, source: source,
            ["ALERT", "STATE", "SEVERITY", "AGE", "LABELS", "SUMMARY"]
        ) {
            let labels = ($0.labels.members ?? []).filter { !["alertname", "severity"].contains($0.name) }
            let start = $0.since.flatMap(HopsModel.Timestamp.init(parsing:))
            return [
                $0.name, $0.state, $0.severity ?? "-", start.map { age(since: $0.microseconds / 1000) } ?? "-",
                labels.map { "\($0.name)=\($0.value.plainText)" }.joined(separator: ","), $0.summary ?? "",
            ]
        }
    }

    private func alerts(on platform: Platform) throws -> ([Alert], source: String) {
        if let address = try platform.find(.alertmanager) {
            let http = try ServiceHTTP(address)
            return (try parse(http.json("GET", "/api/v2/alerts"), from: http), "alertmanager")
        }
        if let address = try platform.find(.prometheus, usingFlag: false) {
            Platform.fallback(from: .alertmanager, to: "the alerts of Prometheus")
            let http = try ServiceHTTP(address)
            return (try parse(http.json("GET", "/api/v1/alerts")["data"]?["alerts"], from: http), "prometheus")
        }
        try platform.fallBack(from: .alertmanager, to: "Hivemind's alerts")
        let alerts = try platform.requireCluster().call(AlertAPI.list, timeout: platform.timeout).items.map {
            Alert(
                name: $0.rule, state: $0.silencedUntil == nil ? "firing" : "suppressed", namespace: $0.namespace,
                since: $0.since.description, summary: Secrets.masked($0.message),
                labels: .object([.init($0.kind, .text($0.name))]))
        }
        return (alerts, "hivemind")
    }

    /// Alertmanager and Prometheus differ only in the names of the state and the start.
    private func parse(_ reply: Value?, from http: ServiceHTTP) throws -> [Alert] {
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
                labels: .object((labels.members ?? []).map { .init($0.name, Secrets.masked($0.value)) }))
        }
    }
}
