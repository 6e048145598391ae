// SPDX-License-Identifier: Apache-2.0

extension Validation {
    public static let probeHeadersMax = 50

    /// Fills in the service's first port where a probe names none.
    static func health(
        _ check: HealthCheck, _ ports: [PortSpec], _ field: String, _ faults: inout SpecFaults
    ) -> HealthCheck {
        guard check.isActive else { return HealthCheck(.disabled) }
        var check = check
        let first = ports.first { $0.protocol == .tcp }?.containerPort
        check.probe = probe(check.probe, first, field, &faults)
        checkTimes(check.intervalMilliseconds, check.timeoutMilliseconds, check.retries, field, &faults)
        checkTime(check.startPeriodMilliseconds, least: 0, "\(field).start_period", &faults)
        guard var separate = check.separate else { return check }
        checkTime(separate.initialDelayMilliseconds, least: 0, "\(field).initial_delay", &faults)
        if !(1...1000).contains(separate.successes) {
            faults.add("\(field).successes", "\(separate.successes) is not between 1 and 1000")
        }
        separate.liveness = restartProbe(separate.liveness, first, "\(field).liveness", &faults)
        separate.startup = restartProbe(separate.startup, first, "\(field).startup", &faults)
        check.separate = separate
        return check
    }

    private static func restartProbe(
        _ given: RestartProbe?, _ first: UInt16?, _ field: String, _ faults: inout SpecFaults
    ) -> RestartProbe? {
        guard var result = given, result.probe != .disabled else { return nil }
        result.probe = probe(result.probe, first, field, &faults)
        checkTimes(result.intervalMilliseconds, result.timeoutMilliseconds, result.retries, field, &faults)
        checkTime(result.initialDelayMilliseconds, least: 0, "\(field).initial_delay", &faults)
        return result
    }

    private static func probe(
        _ probe: HealthCheck.Probe, _ first: UInt16?, _ field: String, _ faults: inout SpecFaults
    ) -> HealthCheck.Probe {
        switch probe {
        case .disabled: return probe
        case .command(let words):
            if words.isEmpty { faults.add("\(field).command", "is empty") }
            checkArguments(words, "\(field).command", &faults)
            return probe
        case .http(let path, let port, let https, let headers):
            if !path.hasPrefix("/") || path.utf8.count > 2000
                || path.unicodeScalars.contains(where: { $0.properties.isWhitespace || isControl($0) })
            {
                faults.add(
                    "\(field).http.path", "\(shown(path)) is not a valid path", hint: "use a path such as /healthz")
            }
            if port == 0 { faults.add("\(field).http.port", "is not between 1 and 65535") }
            checkHeaders(headers, "\(field).http.headers", &faults)
            return .http(path: path, port: port ?? first, https: https, headers: headers)
        case .tcp(let port):
            if port == 0 { faults.add("\(field).tcp.port", "is not between 1 and 65535") }
            return .tcp(port: port ?? first)
        case .grpc(let port, let service):
            if port == 0 { faults.add("\(field).grpc.port", "is not between 1 and 65535") }
            if service.utf8.count > 1000 { faults.add("\(field).grpc.service", "has more than 1000 bytes") }
            return probe
        }
    }

    private static func checkHeaders(_ headers: [HealthCheck.Header], _ field: String, _ faults: inout SpecFaults) {
        if headers.count > probeHeadersMax { faults.add(field, "has more than \(probeHeadersMax) entries") }
        for header in headers {
            let isName = header.name.utf8.allSatisfy { (33...126).contains($0) && $0 != UInt8(ascii: ":") }
            if !isName || !(1...200).contains(header.name.utf8.count) {
                faults.add(field, "\(shown(header.name)) is not a valid header name")
            }
            if header.value.utf8.count > 8192 || header.value.unicodeScalars.contains(where: isControl) {
                faults.add(field, "the value of \(shown(header.name)) has a control character or more than 8192 bytes")
            }
        }
    }

    private static func checkTimes(
        _ interval: Int64, _ timeout: Int64, _ retries: Int, _ field: String, _ faults: inout SpecFaults
    ) {
        checkTime(interval, least: 100, "\(field).interval", &faults)
        checkTime(timeout, least: 10, "\(field).timeout", &faults)
        if !(1...healthRetriesMax).contains(retries) {
            faults.add("\(field).retries", "\(retries) is not between 1 and \(healthRetriesMax)")
        }
    }

    private static func checkTime(_ value: Int64, least: Int64, _ field: String, _ faults: inout SpecFaults) {
        guard !(least...86_400_000).contains(value) else { return }
        faults.add(field, "\(DurationText.text(milliseconds: value)) is not between \(least) ms and 1 day")
    }
}
