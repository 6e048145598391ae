// SPDX-License-Identifier: Apache-2.0

/// Splits a health check into the three probes of Kubernetes. The check itself is then the readiness probe: it decides
/// about traffic and never restarts the container. A `disabled` check means ready as soon as the container has started.
public struct SeparateProbes: Hashable, Sendable {
    /// From the container's start to the first readiness probe.
    public var initialDelayMilliseconds: Int64
    /// Readiness probes that must pass in a row.
    public var successes: Int
    /// Restarts the container when it fails.
    public var liveness: RestartProbe?
    /// Holds back the other two until it has passed once. Restarts the container when it fails.
    public var startup: RestartProbe?

    public init(
        initialDelayMilliseconds: Int64 = 0, successes: Int = 1, liveness: RestartProbe? = nil,
        startup: RestartProbe? = nil
    ) {
        self.initialDelayMilliseconds = initialDelayMilliseconds
        self.successes = successes
        self.liveness = liveness
        self.startup = startup
    }
}

/// A liveness or startup probe. Its JSON is that of a health check, with `initial_delay` in place of `start_period`.
public struct RestartProbe: Hashable, Sendable {
    public var probe: HealthCheck.Probe
    /// Counted from the container's start.
    public var initialDelayMilliseconds: Int64
    public var intervalMilliseconds: Int64
    public var timeoutMilliseconds: Int64
    /// Failures in a row that restart the container.
    public var retries: Int

    public init(
        _ probe: HealthCheck.Probe, initialDelayMilliseconds: Int64 = 0, intervalMilliseconds: Int64 = 10_000,
        timeoutMilliseconds: Int64 = 5_000, retries: Int = 3
    ) {
        self.probe = probe
        self.initialDelayMilliseconds = initialDelayMilliseconds
        self.intervalMilliseconds = intervalMilliseconds
        self.timeoutMilliseconds = timeoutMilliseconds
        self.retries = retries
    }

    /// The longest time that this probe lets a container start.
    public var patienceMilliseconds: Int64 {
        initialDelayMilliseconds + Int64(retries) * (intervalMilliseconds + timeoutMilliseconds)
    }
}

extension RestartProbe: Codable {
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: HealthCheck.CodingKeys.self)
        self.init(try HealthCheck.Probe(from: container))
        initialDelayMilliseconds = try container.duration(.initialDelay) ?? initialDelayMilliseconds
        intervalMilliseconds = try container.duration(.interval) ?? intervalMilliseconds
        timeoutMilliseconds = try container.duration(.timeout) ?? timeoutMilliseconds
        retries = try container.decodeIfPresent(Int.self, forKey: .retries) ?? retries
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: HealthCheck.CodingKeys.self)
        try probe.encode(to: &container)
        try container.encode(DurationText.text(milliseconds: initialDelayMilliseconds), forKey: .initialDelay)
        try container.encode(DurationText.text(milliseconds: intervalMilliseconds), forKey: .interval)
        try container.encode(DurationText.text(milliseconds: timeoutMilliseconds), forKey: .timeout)
        try container.encode(retries, forKey: .retries)
    }
}
