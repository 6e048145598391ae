// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

extension KubeProbes {
    /// The probes of a container, by their keys. Nil when one of them names no port.
    static func export(_ check: HealthCheck) -> [String: JSONValue]? {
        let own = RestartProbe(
            check.probe, initialDelayMilliseconds: check.separate?.initialDelayMilliseconds ?? 0,
            intervalMilliseconds: check.intervalMilliseconds, timeoutMilliseconds: check.timeoutMilliseconds,
            retries: check.retries)
        var probes = ["readinessProbe": own]
        if let separate = check.separate {
            probes["livenessProbe"] = separate.liveness
            probes["startupProbe"] = separate.startup
        } else {
            var startup = own
            startup.retries = Int(max(1, check.patienceMilliseconds / max(1, check.intervalMilliseconds)))
            probes["livenessProbe"] = own
            probes["startupProbe"] = startup
        }
        var result: [String: JSONValue] = [:]
        for (key, probe) in probes where probe.probe != .disabled {
            guard var entries = handler(probe.probe) else { return nil }
            entries["periodSeconds"] = seconds(probe.intervalMilliseconds)
            entries["timeoutSeconds"] = seconds(probe.timeoutMilliseconds)
            entries["failureThreshold"] = .integer(Int64(probe.retries))
            if probe.initialDelayMilliseconds > 0 {
                entries["initialDelaySeconds"] = seconds(probe.initialDelayMilliseconds)
            }
            if key == "readinessProbe", let successes = check.separate?.successes, successes > 1 {
                entries["successThreshold"] = .integer(Int64(successes))
            }
            result[key] = .object(entries)
        }
        return result
    }

    private static func seconds(_ milliseconds: Int64) -> JSONValue { .integer(max(1, (milliseconds + 999) / 1000)) }

    private static func handler(_ probe: HealthCheck.Probe) -> [String: JSONValue]? {
        if case .command(let words) = probe { return ["exec": ["command": .array(words.map(KubePodExport.literal))]] }
        guard let port = probe.port else { return nil }
        var entries: [String: JSONValue] = ["port": .integer(Int64(port))]
        switch probe {
        case .http(let path, _, let https, let headers):
            entries["path"] = .text(path)
            if https { entries["scheme"] = .text("HTTPS") }
            if !headers.isEmpty {
                entries["httpHeaders"] = .array(
                    headers.map { .object(["name": .text($0.name), "value": .text($0.value)]) })
            }
            return ["httpGet": .object(entries)]
        case .grpc(_, let service):
            if !service.isEmpty { entries["service"] = .text(service) }
            return ["grpc": .object(entries)]
        case .tcp, .command, .disabled: return ["tcpSocket": .object(entries)]
        }
    }
}
