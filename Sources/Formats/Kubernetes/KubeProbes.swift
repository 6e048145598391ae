// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// The readiness, liveness and startup probes of a container.
enum KubeProbes {
    /// The default of `progressDeadlineSeconds`.
    static let deadlineMilliseconds: Int64 = 600_000

    static func check(_ container: KubeNode, _ variables: KubeVariables, _ draft: inout KubeDraft) -> HealthCheck {
        let ready = probe(container["readinessProbe"], container, variables, &draft)
        let liveness = probe(container["livenessProbe"], container, variables, &draft)
        let startup = probe(container["startupProbe"], container, variables, &draft)
        // Kubernetes ignores the HEALTHCHECK of the image.
        guard ready != nil || liveness != nil || startup != nil else { return HealthCheck(.disabled) }
        for key in ["livenessProbe", "startupProbe"] {
            guard let count = container[key]?["successThreshold"], count.integer ?? 1 > 1 else { continue }
            draft.refuse(count, "must be 1 for a \(key)")
        }
        let own = ready ?? RestartProbe(.disabled)
        return HealthCheck(
            own.probe, intervalMilliseconds: own.intervalMilliseconds, timeoutMilliseconds: own.timeoutMilliseconds,
            retries: own.retries, startPeriodMilliseconds: deadlineMilliseconds,
            separate: SeparateProbes(
                initialDelayMilliseconds: own.initialDelayMilliseconds,
                successes: number(container["readinessProbe"]?["successThreshold"], 1, most: 1000, &draft),
                liveness: liveness, startup: startup))
    }

    /// As in Kubernetes, 0 means the default.
    private static func number(_ node: KubeNode?, _ standard: Int, most: Int, _ draft: inout KubeDraft) -> Int {
        guard let node, let value = node.integer, value != 0 else { return standard }
        if value < 0 { draft.refuse(node, "must not be negative") }
        if value > most { draft.say(.changed, node, "reduced to the limit of \(most)") }
        return value < 0 ? standard : min(value, most)
    }

    private static func probe(
        _ node: KubeNode?, _ container: KubeNode, _ variables: KubeVariables, _ draft: inout KubeDraft
    ) -> RestartProbe? {
        guard let node, let handler = handler(node, container, variables, &draft) else { return nil }
        func time(_ key: String, _ standard: Int) -> Int64 {
            Int64(number(node[key], standard, most: 86_400, &draft)) * 1000
        }
        let (delay, period, timeout) = (
            time("initialDelaySeconds", 0), time("periodSeconds", 10), time("timeoutSeconds", 1)
        )
        return RestartProbe(
            handler, initialDelayMilliseconds: delay, intervalMilliseconds: period, timeoutMilliseconds: timeout,
            retries: number(node["failureThreshold"], 3, most: 1000, &draft))
    }

    private static func handler(
        _ probe: KubeNode, _ container: KubeNode, _ variables: KubeVariables, _ draft: inout KubeDraft
    ) -> HealthCheck.Probe? {
        let kinds = ["exec", "httpGet", "tcpSocket", "grpc"].filter { probe[$0] != nil }
        guard kinds.count == 1, let kind = kinds.first, let node = probe[kind] else {
            draft.refuse(probe, "a probe needs exactly one of exec, httpGet, tcpSocket and grpc")
            return nil
        }
        if kind == "exec" { return .command((node["command"]?.texts ?? []).map { variables.expand($0).template }) }
        guard let port = port(node["port"], of: node, container, &draft) else { return nil }
        if let host = node["host"], host.text?.isEmpty == false {
            draft.say(.changed, host, "the probe connects to the container itself, not to this host")
        }
        if kind == "tcpSocket" { return .tcp(port: port) }
        if kind == "grpc" { return .grpc(port: port, service: node["service"]?.text ?? "") }
        let scheme = node["scheme"]?.text?.uppercased() ?? "HTTP"
        if !["", "HTTP", "HTTPS"].contains(scheme) {
            draft.refuse(node["scheme"] ?? node, "the scheme must be HTTP or HTTPS")
        }
        let headers = (node["httpHeaders"]?.items ?? []).map {
            HealthCheck.Header(name: $0["name"]?.text ?? "", value: $0["value"]?.text ?? "")
        }
        return .http(path: path(node["path"]?.text ?? ""), port: port, https: scheme == "HTTPS", headers: headers)
    }

    /// With a leading slash, and percent-encoded where a request line requires it.
    private static func path(_ text: String) -> String {
        let parts = text.utf8.map { byte in
            (33...126).contains(byte)
                ? String(Unicode.Scalar(byte)) : "%\(byte < 16 ? "0" : "")\(String(byte, radix: 16, uppercase: true))"
        }
        return (parts.first == "/" ? "" : "/") + parts.joined()
    }

    /// Of a container, by number or name.
    private static func port(_ node: KubeNode?, of handler: KubeNode, _ container: KubeNode, _ draft: inout KubeDraft)
        -> UInt16?
    {
        let named = (container["ports"]?.items ?? []).first { $0["name"]?.text == node?.text && node?.text != nil }
        let number = node?.integer ?? named?["containerPort"]?.integer ?? node?.text.flatMap { Int($0) }
        if let port = number.flatMap({ UInt16(exactly: $0) }), port > 0 { return port }
        draft.refuse(node ?? handler, "the container has no such port")
        return nil
    }
}
