// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Model

extension Format {
    /// `45s`, `12m`, `3h`, `9d`.
    package static func age(_ from: Timestamp?, now: Timestamp) -> String? {
        guard let from else { return nil }
        return duration(seconds: max(0, (now - from) / 1000))
    }

    /// `0.4 ms`, `12 ms`.
    package static func milliseconds(_ value: Double) -> String {
        value < 10 ? "\(Double(Int64(value * 10 + 0.5)) / 10) ms" : "\(Int64(value + 0.5)) ms"
    }

    /// `80 ms ago`, `3s ago`.
    package static func contact(milliseconds: Int64) -> String {
        milliseconds < 2000 ? "\(milliseconds) ms ago" : "\(duration(seconds: milliseconds / 1000)) ago"
    }

    /// Thousandths of a core: `0.5`, `2`.
    package static func cpu(millis: Int) -> String {
        let rest = millis % 1000
        guard rest > 0 else { return "\(millis / 1000)" }
        var digits = String(1000 + rest).dropFirst()
        while digits.last == "0" { digits.removeLast() }
        return "\(millis / 1000).\(digits)"
    }

    /// `2/3`, `6/6 (1 completed)`
    package static func replicas(_ counts: ReplicaCounts) -> Cell {
        let paint: Paint = counts.ready >= counts.expected ? .plain : .busy
        let completed = counts.completed.map { " (\($0) completed)" } ?? ""
        return Cell("\(counts.ready)/\(counts.expected)\(completed)", paint)
    }

    /// `8080->80/tcp, 53/udp, host:443->443/tcp`
    package static func ports(_ ports: [PortView]) -> String {
        ports.map { port in
            (port.mode == .host ? "host:" : "") + (port.hostAddress.map { "\($0.host):" } ?? "")
                + (port.hostPort.map { "\($0)->" } ?? "") + "\(port.containerPort)/\(port.protocol.rawValue)"
        }.joined(separator: ", ")
    }

    /// A change between two releases. The API names some by their JSON key: `stop_timeout_milliseconds` becomes `stop timeout`.
    package static func change(_ text: String) -> String {
        let field = text.split(separator: ": ").last ?? ""
        guard !field.contains(" ") else { return text }
        let words = field.split(separator: "_").filter { $0 != "milliseconds" && $0 != "bytes" }
        return text.dropLast(field.count) + words.joined(separator: " ")
    }

    /// `GET / at port 80, every 30s, 3 tries`
    package static func health(_ check: HealthCheck) -> String {
        let own = probe(check.probe, every: check.intervalMilliseconds, tries: check.retries)
        guard let separate = check.separate else { return own }
        func delay(_ time: Int64) -> String { time == 0 ? "" : ", after \(DurationText.text(milliseconds: time))" }
        var parts = ["readiness: \(own)\(delay(separate.initialDelayMilliseconds))"]
        for case (let name, let other?) in [("liveness", separate.liveness), ("startup", separate.startup)] {
            let text = probe(other.probe, every: other.intervalMilliseconds, tries: other.retries)
            parts.append("\(name): \(text)\(delay(other.initialDelayMilliseconds))")
        }
        return parts.joined(separator: "; ")
    }

    private static func probe(_ probe: HealthCheck.Probe, every interval: Int64, tries: Int) -> String {
        let question: String
        switch probe {
        case .disabled: return "none"
        case .command(let words): question = words.joined(separator: " ")
        case .http(let path, _, let https, _): question = "GET \(path)\(https ? " over TLS" : "")"
        case .tcp: question = "TCP connection"
        case .grpc(_, let service): question = "gRPC health check\(service.isEmpty ? "" : " of \(service)")"
        }
        let port = probe.port.map { " on port \($0)" } ?? ""
        return "\(question)\(port), every \(DurationText.text(milliseconds: interval)), \(plural(tries, "attempt"))"
    }

    package static func reason(_ reason: Reason?) -> String? { reason.map { "\($0.message)" } }

    package static func mount(_ mount: MountSpec) -> String {
        let source =
            switch mount.source {
            case .volume(let name): "volume \(name)"
            case .bind(let path): "bind \(path)"
            case .nfs(let export): "nfs \(export)"
            case .emptyDirectory(let directory): directory.description
            case .tmpfs(let size): size.map { "tmpfs of \(bytes($0))" } ?? "tmpfs"
            }
        let part = (mount.subPath ?? mount.subPathExpression).map { "\($0) of " } ?? ""
        let container = mount.container.map { " in container \($0)" } ?? ""
        return "\(part)\(source) on \(mount.target)\(container)\(mount.readOnly ? " (read-only)" : "")"
    }

    /// Where a secret or config is, never what it says.
    package static func file(_ file: FileSpec) -> String {
        "\(file.name) \(file.variable.map { "in environment variable \($0)" } ?? "on \(file.target ?? "")")"
            + (file.container.map { " in container \($0)" } ?? "")
    }

    /// `web.default.hive.internal`
    package static func name(_ labels: String...) -> String { (labels + ["hive.internal"]).joined(separator: ".") }

    /// `sha256:0123456789ab…` is enough to tell digests apart.
    package static func digest(_ digest: String) -> String {
        guard let colon = digest.firstIndex(of: ":") else { return digest }
        return String(digest[digest.index(after: colon)...].prefix(12))
    }
}
