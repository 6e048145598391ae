// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import ArgumentParser
internal import Console
package import Model
internal import Parse

/// The flags that say how a node finds out whether a task is well; named as Docker's.
package struct HealthOptions: ParsableArguments {
    @Option("Health check command to run in the container; exit code 0 means healthy.", valueName: "line")
    var healthCmd: String?

    @Option(
        "Health check by HTTP GET; status 200 to 399 means healthy. The port defaults to the first published "
            + "port.", valueName: "[:port]/path")
    var healthHttp: String?

    @Option("Health check by TCP connection to this port.", valueName: "port")
    var healthTcp: UInt16?

    @Option("Time between health checks (default: 10s).", valueName: "duration")
    var healthInterval: String?

    @Option("Timeout of one health check (default: 5s).", valueName: "duration")
    var healthTimeout: String?

    @Option("Consecutive failed health checks before the container is replaced (default: 3).", valueName: "n")
    var healthRetries: Int?

    @Option(
        "Time for a new container to become healthy (default: 1m, or 0s if an interval or retries are set).",
        valueName: "duration")
    var healthStartPeriod: String?

    @Flag(help: "Disable the image's health check.")
    var noHealthcheck = false

    package init() {}

    /// The times that were given as flags.
    package struct Times: Hashable, Sendable {
        package var interval: Int64?
        package var timeout: Int64?
        package var retries: Int?
        package var startPeriod: Int64?

        package var isEmpty: Bool { self == Times() }

        /// For a service that had no check.
        package func newCheck(_ probe: HealthCheck.Probe) -> HealthCheck {
            var check = HealthCheck(probe)
            if interval != nil || retries != nil { check.startPeriodMilliseconds = 0 }
            return applied(to: check)
        }

        package func applied(to check: HealthCheck) -> HealthCheck {
            var check = check
            if let interval { check.intervalMilliseconds = interval }
            if let timeout { check.timeoutMilliseconds = timeout }
            if let retries { check.retries = retries }
            if let startPeriod { check.startPeriodMilliseconds = startPeriod }
            return check
        }
    }

    package func times() throws(CLIError) -> Times {
        func parsed(_ text: String?, _ flag: String) throws(CLIError) -> Int64? {
            guard let text else { return nil }
            return try DurationParser.milliseconds(text, flag: flag)
        }
        return Times(
            interval: try parsed(healthInterval, "--health-interval"),
            timeout: try parsed(healthTimeout, "--health-timeout"), retries: healthRetries,
            startPeriod: try parsed(healthStartPeriod, "--health-start-period"))
    }

    package mutating func forgetTimes() {
        (healthInterval, healthTimeout, healthRetries, healthStartPeriod) = (nil, nil, nil, nil)
    }

    /// Nil without any of them.
    package func check() throws(CLIError) -> HealthCheck? {
        let times = try times()
        let probe: HealthCheck.Probe
        switch (healthCmd, healthHttp, healthTcp, noHealthcheck) {
        case (nil, nil, nil, false):
            if times.isEmpty { return nil }
            throw .usage(
                "--health-interval and the other timing flags require a health check",
                hint: "add --health-cmd, --health-http or --health-tcp; an image's health check keeps its own "
                    + "timing")
        case (let line?, nil, nil, false): probe = .command(["/bin/sh", "-c", line])
        case (nil, let text?, nil, false): probe = try ProbeParser.http(text, flag: "--health-http")
        case (nil, nil, let port?, false): probe = .tcp(port: port)
        case (nil, nil, nil, true): return HealthCheck(.disabled)
        default:
            throw .usage(
                "a service can have only one health check",
                hint: "use only one of --health-cmd, --health-http, --health-tcp and --no-healthcheck")
        }
        return times.newCheck(probe)
    }
}
