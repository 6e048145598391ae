// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import Model
internal import Parse

/// How releases of one service come in, connections to it, and its checks, as far as Compose has no word for it:
/// `x-hivemind: {before_release: …}` and its like.
struct ReleaseMapping: Sendable {
    static let keys = [
        "before_release", "before_release_timeout", "update_mode", "keep_old", "balance", "reload_signal",
        "health_http", "health_tcp",
    ]

    private(set) var findings: [KeyFinding] = []
    private var command: ReleaseCommand?
    private var rules = UpdateRules()
    private var balance: BalanceMode?
    private var reloadSignal: String?
    private var probe: HealthCheck.Probe?

    init(_ service: Project.Service) {
        guard let map = service.extensions[RouteMapping.key]?.map else { return }
        var timeout: (Int64, Place)?
        for (key, value) in map.entries where Self.keys.contains(key) {
            let name = "\(RouteMapping.key).\(key)"
            do throws(CLIError) {
                switch key {
                case "before_release": command = ReleaseCommand(command: try Self.words(value, name))
                case "before_release_timeout": timeout = (try Self.time(value, name), value.place)
                case "keep_old": rules.keepOldMilliseconds = try Self.time(value, name)
                case "reload_signal":
                    guard let signal = SignalName.normalised(Self.word(value) ?? "") else {
                        throw CLIError.usage("unknown signal", hint: "use a signal name such as SIGHUP, or a number")
                    }
                    reloadSignal = signal
                case "health_http", "health_tcp":
                    guard probe == nil else {
                        throw CLIError.usage(
                            "a service can have only one health check", hint: "use either health_http or health_tcp")
                    }
                    probe = try Self.question(value, key)
                case "balance":
                    guard let mode = BalanceMode(rawValue: value.text ?? "") else {
                        throw CLIError.usage(
                            "unknown mode",
                            hint: "use round-robin, random or source; least-connections is available only as the "
                                + "`balance` of a route")
                    }
                    balance = mode == .roundRobin ? nil : mode
                default:
                    guard let mode = UpdateRules.Mode(rawValue: value.text ?? "") else {
                        throw CLIError.usage("unknown mode", hint: "use rolling or blue-green")
                    }
                    rules.mode = mode
                }
                findings.append(KeyFinding(.honoured, service.name, name, Self.meanings[key] ?? "", at: value.place))
            } catch {
                let message = error.message + (error.hint.map { "; \($0)" } ?? "")
                findings.append(KeyFinding(.refused, service.name, name, message, at: value.place))
            }
        }
        guard let (time, place) = timeout else { return }
        command?.timeoutMilliseconds = time
        guard command == nil, findings.allSatisfy({ $0.verdict != .refused }) else { return }
        findings.append(
            KeyFinding(
                .refused, service.name, "\(RouteMapping.key).before_release_timeout",
                "requires before_release", at: place))
    }

    private static let meanings = [
        "before_release": "runs once before each release that replaces the service's tasks",
        "before_release_timeout": "sets the timeout of the before_release command",
        "update_mode": "sets the rollout strategy",
        "keep_old": "sets how long the old tasks keep running",
        "balance": "sets how connections are balanced across replicas",
        "reload_signal": "is sent when the service's secrets or configs change",
        "health_http": "sets an HTTP health check that the node runs instead of healthcheck.test",
        "health_tcp": "sets a TCP health check that the node runs instead of healthcheck.test",
    ]

    /// As `--health-http` and `--health-tcp` have it; `true` is the port that a check without one takes.
    private static func question(_ value: Value, _ key: String) throws(CLIError) -> HealthCheck.Probe {
        let text: String = word(value) ?? ""
        if key == "health_http" {
            guard !text.isEmpty else {
                throw CLIError.usage("expected a path", hint: "use a value such as /healthz or 8080/healthz")
            }
            return try ProbeParser.http(text, flag: key)
        }
        if case .bool(true) = value.content { return HealthCheck.Probe.tcp(port: nil) }
        guard let port = UInt16(text), port > 0 else {
            throw CLIError.usage("expected a port number", hint: "use a value such as 5432")
        }
        return HealthCheck.Probe.tcp(port: port)
    }

    /// A list is taken as it is, a text split as `command` is.
    private static func words(_ value: Value, _ name: String) throws(CLIError) -> [String] {
        if let text = value.text { return try CommandParser.words(text, name) }
        let words = value.list?.compactMap(word) ?? []
        guard !words.isEmpty, words.count == value.list?.count else {
            throw .usage(
                "expected a command", hint: "use a string such as `python manage.py migrate`, or a list of arguments")
        }
        return words
    }

    private static func word(_ value: Value) -> String? {
        if case .integer(let number) = value.content { return "\(number)" }
        return value.text
    }

    private static func time(_ value: Value, _ name: String) throws(CLIError) -> Int64 {
        try DurationParser.milliseconds(value.text ?? "", flag: name)
    }

    func apply(to spec: inout ServiceSpec) {
        spec.beforeRelease = command
        spec.balance = balance
        spec.reloadSignal = reloadSignal
        if let probe, spec.health?.probe != HealthCheck.Probe.disabled {
            // The times are those of `healthcheck`.
            var check: HealthCheck = spec.health ?? HealthCheck(probe)
            check.probe = probe
            spec.health = check
        }
        guard !rules.isEmpty else { return }
        spec.update = (spec.update ?? UpdateRules()).merged(with: rules)
    }

    /// The same of a service that is there.
    static func entries(of spec: ServiceSpec) -> [String: JSONValue] {
        func time(_ milliseconds: Int64) -> JSONValue { .text(DurationText.text(milliseconds: milliseconds)) }
        var entries: [String: JSONValue] = [:]
        if let command = spec.beforeRelease {
            entries["before_release"] = .array(command.command.map { .text($0) })
            entries["before_release_timeout"] = command.timeoutMilliseconds.map(time)
        }
        entries["update_mode"] = spec.update?.mode.map { .text($0.rawValue) }
        entries["keep_old"] = spec.update?.keepOldMilliseconds.map(time)
        entries["balance"] = spec.balance.map { .text($0.rawValue) }
        entries["reload_signal"] = spec.reloadSignal.map { .text($0) }
        if let check = spec.health {
            switch check.probe {
            case .http(let path, let port, false, _):
                let start: String = port.map { "\($0)" } ?? ""
                entries["health_http"] = JSONValue.text(start + path)
            case .tcp(let port):
                entries["health_tcp"] = port.map { JSONValue.integer(Int64($0)) } ?? JSONValue.bool(true)
            case .grpc(let port, _), .http(_, let port?, true, _): entries["health_tcp"] = .integer(Int64(port))
            case .command, .disabled, .http: break
            }
        }
        return entries
    }
}
