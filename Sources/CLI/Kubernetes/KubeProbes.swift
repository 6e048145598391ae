// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// The probes of a container as its one health check.
enum KubeProbes {
    static func check(_ container: KubeNode, _ draft: inout KubeDraft) -> HealthCheck? {
        let ready = container["readinessProbe"], alive = container["livenessProbe"], begun = container["startupProbe"]
        guard let chosen = ready ?? alive ?? begun, let probe = probe(chosen, container, &draft) else { return nil }
        func number(_ node: KubeNode?, _ key: String, _ standard: Int) -> Int {
            min(max(0, node?[key]?.integer ?? standard), 86_400)
        }
        var retries = max(1, number(chosen, "failureThreshold", 3))
        if let ready {
            if let alive {
                retries = max(retries, number(alive, "failureThreshold", 3))
                let asksTheSame = ["httpGet", "tcpSocket", "exec", "grpc"].allSatisfy {
                    alive.value[$0] == ready.value[$0]
                }
                if !asksTheSame {
                    draft.say(.changed, alive, "one check decides on traffic and restarts: readinessProbe")
                }
            } else {
                draft.say(.changed, ready, "a container that fails it \(retries) times in a row is replaced, too")
            }
        }
        var patience = number(chosen, "initialDelaySeconds", 0)
        if let begun {
            patience +=
                number(begun, "initialDelaySeconds", 0)
                + number(begun, "failureThreshold", 3) * max(1, number(begun, "periodSeconds", 10))
            if chosen.path != begun.path {
                draft.say(.changed, begun, "it is not asked: the other probe has as long for its first answer")
            }
        }
        return HealthCheck(
            probe, intervalMilliseconds: Int64(max(1, number(chosen, "periodSeconds", 10))) * 1000,
            timeoutMilliseconds: Int64(max(1, number(chosen, "timeoutSeconds", 1))) * 1000,
            retries: min(retries, 1000), startPeriodMilliseconds: Int64(min(patience, 86_400)) * 1000)
    }

    private static func probe(
        _ probe: KubeNode, _ container: KubeNode, _ draft: inout KubeDraft
    ) -> HealthCheck.Probe? {
        if let command = probe["exec"]?["command"]?.texts, !command.isEmpty { return .command(command) }
        if let http = probe["httpGet"] {
            guard let port = port(http["port"], container, &draft) else { return nil }
            if let host = http["host"] { draft.say(.changed, host, "the container itself is asked") }
            if http["scheme"]?.text?.uppercased() == "HTTPS" {
                draft.say(.changed, http, "it is enough that something listens: certificates are not looked at")
                return .tcp(port: port)
            }
            let path = http["path"]?.text ?? "/"
            return .http(path: path.hasPrefix("/") ? path : "/\(path)", port: port)
        }
        if let socket = probe["tcpSocket"] ?? probe["grpc"] {
            if probe["tcpSocket"] == nil {
                draft.say(.changed, socket, "it is enough that something listens")
            }
            return port(socket["port"], container, &draft).map { .tcp(port: $0) }
        }
        draft.say(.refused, probe, "it asks nothing: write httpGet, tcpSocket or exec")
        return nil
    }

    /// Of a container, by number or name.
    private static func port(_ node: KubeNode?, _ container: KubeNode, _ draft: inout KubeDraft) -> UInt16? {
        let named = (container["ports"]?.items ?? []).first { $0["name"]?.text == node?.text && node?.text != nil }
        let number = node?.integer ?? named?["containerPort"]?.integer ?? node?.text.flatMap { Int($0) }
        if let port = number.flatMap({ UInt16(exactly: $0) }), port > 0 { return port }
        draft.say(.refused, node ?? container, "the container has no such port")
        return nil
    }
}
