// SPDX-License-Identifier: Apache-2.0

extension HealthCheck: Codable {
    enum CodingKeys: String, CodingKey {
        case command, http, tcp, grpc, disabled, interval, timeout, retries, startPeriod
        case initialDelay, successes, liveness, startup
    }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        self.init(try Probe(from: container))
        if let value = try container.duration(.interval) { intervalMilliseconds = value }
        if let value = try container.duration(.timeout) { timeoutMilliseconds = value }
        if let value = try container.decodeIfPresent(Int.self, forKey: .retries) { retries = value }
        if container.contains(.interval) || container.contains(.retries) { startPeriodMilliseconds = 0 }
        if let value = try container.duration(.startPeriod) { startPeriodMilliseconds = value }
        guard [CodingKeys.initialDelay, .successes, .liveness, .startup].contains(where: container.contains) else {
            return
        }
        separate = SeparateProbes(
            initialDelayMilliseconds: try container.duration(.initialDelay) ?? 0,
            successes: try container.decodeIfPresent(Int.self, forKey: .successes) ?? 1,
            liveness: try container.decodeIfPresent(RestartProbe.self, forKey: .liveness),
            startup: try container.decodeIfPresent(RestartProbe.self, forKey: .startup))
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try probe.encode(to: &container)
        guard isActive else { return }
        try container.encode(DurationText.text(milliseconds: intervalMilliseconds), forKey: .interval)
        try container.encode(DurationText.text(milliseconds: timeoutMilliseconds), forKey: .timeout)
        try container.encode(retries, forKey: .retries)
        try container.encode(DurationText.text(milliseconds: startPeriodMilliseconds), forKey: .startPeriod)
        guard let separate else { return }
        try container.encode(DurationText.text(milliseconds: separate.initialDelayMilliseconds), forKey: .initialDelay)
        try container.encode(separate.successes, forKey: .successes)
        try container.encodeIfPresent(separate.liveness, forKey: .liveness)
        try container.encodeIfPresent(separate.startup, forKey: .startup)
    }
}

extension HealthCheck.Probe {
    private struct HTTP: Codable {
        var path: String?
        var port: UInt16?
        var https: Bool?
        var headers: [HealthCheck.Header]?
    }
    private struct TCP: Codable { var port: UInt16? }
    private struct GRPC: Codable {
        var port: UInt16
        var service: String?
    }

    init(from container: KeyedDecodingContainer<HealthCheck.CodingKeys>) throws {
        let given = [HealthCheck.CodingKeys.command, .http, .tcp, .grpc, .disabled].filter { container.contains($0) }
        guard given.count == 1, let kind = given.first else {
            throw DecodingError.dataCorrupted(
                .init(
                    codingPath: container.codingPath,
                    debugDescription:
                        "a health check needs exactly one of `command`, `http`, `tcp`, `grpc` and `disabled`"))
        }
        switch kind {
        case .http:
            let http = try container.decode(HTTP.self, forKey: .http)
            self = .http(
                path: http.path ?? "/", port: http.port, https: http.https ?? false, headers: http.headers ?? [])
        case .tcp: self = .tcp(port: try container.decode(TCP.self, forKey: .tcp).port)
        case .grpc:
            let grpc = try container.decode(GRPC.self, forKey: .grpc)
            self = .grpc(port: grpc.port, service: grpc.service ?? "")
        case .disabled: self = .disabled
        default:
            // A line is one for the shell, as in Compose files.
            if let line = try? container.decode(String.self, forKey: .command) {
                self = .command(["/bin/sh", "-c", line])
            } else {
                self = .command(try container.decode([String].self, forKey: .command))
            }
        }
    }

    func encode(to container: inout KeyedEncodingContainer<HealthCheck.CodingKeys>) throws {
        switch self {
        case .command(let words): try container.encode(words, forKey: .command)
        case .http(let path, let port, let https, let headers):
            let http = HTTP(path: path, port: port, https: https ? true : nil, headers: headers.isEmpty ? nil : headers)
            try container.encode(http, forKey: .http)
        case .tcp(let port): try container.encode(TCP(port: port), forKey: .tcp)
        case .grpc(let port, let service):
            try container.encode(GRPC(port: port, service: service.isEmpty ? nil : service), forKey: .grpc)
        case .disabled: try container.encode(true, forKey: .disabled)
        }
    }
}

extension KeyedDecodingContainer where Key == HealthCheck.CodingKeys {
    func duration(_ key: Key) throws -> Int64? {
        guard let text = try decodeIfPresent(String.self, forKey: key) else { return nil }
        do { return try DurationText.milliseconds(text) } catch {
            throw DecodingError.dataCorruptedError(
                forKey: key, in: self, debugDescription: "`\(text)` \(error.why): use a duration such as 10s or 1m30s")
        }
    }
}
