// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Model
internal import Orchestrator
internal import Store
internal import TaskInspection

/// A health check cannot run, has the wrong path or port, takes too long, or ends the container before it listens. It
/// needs no observation.
enum HealthCheckRule {
    /// A program that starts may answer slowly, or with 404.
    private static let patienceMilliseconds: Int64 = 10_000

    static func find(_ task: ExaminedTask) -> Finding? {
        let reasons: [Reason?] = [task.row.status.reason, task.failedRollout?.reason, task.incident?.reason]
        if task.isLooping, let last = task.incident?.reason, cause(of: last) == .livenessFailed, cannotConnect(last) {
            return task.finding(
                "health_check_early", "its liveness probe ends it before it opens the probe's port",
                evidence: [last.message],
                fix:
                    "if it starts slowly, add a `startupProbe` or raise `initialDelaySeconds`; otherwise correct the port",
                guess: true)
        }
        guard task.isFailing, task.exitCode == nil, task.row.spec.otherContainers.isEmpty,
            let reason = reasons.compactMap({ $0 }).first(where: { cause(of: $0) != nil })
        else { return nil }
        let text: String = reason.message
        let fault: ProbeResult.Fault = Self.fault(of: reason)
        // Foreign text: the end is the output of the check, or of runc or libcurl.
        let lower: String = text.lowercased()
        func says(_ phrases: String...) -> Bool { phrases.contains { lower.containsBytes($0) } }
        let check: HealthCheck? = task.spec.health ?? task.inspected.health
        let url: (port: UInt16, path: String)? = check.flatMap { target(of: $0.probe) }
        let port: UInt16? =
            url?.port ?? check?.probe.port ?? task.spec.ports.first { $0.protocol == .tcp }?.containerPort
        let tcp: FixAction.Options? = port.map { [("health-tcp", "\($0)")] }
        let evidence: [String] = [text.splitBytes(at: "\n").joined(separator: " ")]

        if let program = missingProgram(text) {
            return task.finding(
                "health_check_program", "its health check cannot run, because the image has no `\(program)`",
                evidence: evidence, fix: "install it in the image, or let the node do the check",
                flags: url.map { [("health-http", ":\($0.port)\($0.path)")] } ?? tcp)
        }
        if fault == .cannotRun {
            return task.finding(
                "health_check_program", "the program of its health check cannot be executed", evidence: evidence,
                fix: "make it executable for the container's user, or let the node do the check", flags: tcp)
        }
        guard task.ageMilliseconds >= patienceMilliseconds || task.failedRollout != nil || task.incident != nil
        else { return nil }
        for (status, meaning) in [(404, "does not have"), (401, "serves only after a login"), (403, "forbids")]
        where fault == ProbeResult.Fault(httpStatus: status)
            || says(
                "status \(status)", "error: \(status)", "http/1.1 \(status)", "http/1.0 \(status)", "error \(status)")
        {
            return task.finding(
                "health_check_path", "its health check requests a path that the app \(meaning) (status \(status))",
                evidence: evidence, fix: "set a path that the app serves with --health-http, or check only the port",
                flags: tcp)
        }
        if let url, says("refused", "failed to connect", "couldn't connect", "can't connect"),
            let finding = refused(url, evidence, task)
        {
            return finding
        }
        // While the container runs, its sockets tell more.
        if task.failedRollout != nil, task.row.goal != .run, fault == .noConnection, let port {
            return task.finding(
                "health_check_port", "its health check could not connect to port \(port)", evidence: evidence,
                fix:
                    "check that the app listens on 0.0.0.0:\(port); if it starts slowly, allow more time with --health-start-period"
            )
        }
        guard fault == .timeout || says("operation timed out"), let timeout = check?.timeoutMilliseconds else {
            return nil
        }
        let longer: String = DurationText.text(milliseconds: min(max(10_000, timeout * 3), 3_600_000))
        return task.finding(
            "health_check_timeout",
            "its health check does not finish within its timeout of \(DurationText.text(milliseconds: timeout))",
            evidence: evidence, fix: "if the app is only slow, raise the timeout",
            flags: task.spec.health == nil ? nil : [("health-timeout", "\(longer)")])
    }

    /// Nil unless the reason is that of a failed check.
    private static func cause(of reason: Reason) -> Problem.Cause? {
        let causes: [Problem.Cause] = [.notYetHealthy, .checkFailed, .livenessFailed]
        return causes.first(where: reason.has)
    }

    private static func fault(of reason: Reason) -> ProbeResult.Fault {
        reason.subject.flatMap { ProbeResult.Fault(rawValue: $0) } ?? .other
    }

    private static func cannotConnect(_ reason: Reason) -> Bool {
        // Foreign text: the output of a command.
        fault(of: reason) == .noConnection || reason.message.containsBytes("cannot connect")
    }

    /// A command such as `curl` cannot connect, although the app has opened a port.
    private static func refused(_ url: (port: UInt16, path: String), _ evidence: [String], _ task: ExaminedTask)
        -> Finding?
    {
        let open: [HostPort] = task.facts.sockets(of: task.row)?.open(.tcp) ?? []
        guard let first = open.first, task.spec.options?.network != .host else { return nil }
        let isOpen: Bool = open.contains { $0.number == url.port }
        let flags: FixAction.Options = [("health-http", ":\(isOpen ? url.port : first.number)\(url.path)")]
        guard isOpen else {
            return task.finding(
                "health_check_port",
                "its health check calls port \(url.port), but the container listens on \(open.shown)",
                evidence: evidence, fix: "correct the port, or let the node do the check", flags: flags,
                guess: open.count > 1 || task.ageMilliseconds < UnreachablePort.startMilliseconds)
        }
        // An app that has only just opened its port passes the next check.
        guard task.failedRollout != nil || task.ageMilliseconds >= task.spec.health?.patienceMilliseconds ?? 60_000,
            case .command(let words)? = (task.spec.health ?? task.inspected.health)?.probe,
            words.contains(where: { $0.containsBytes("localhost") })
        else { return nil }
        return task.finding(
            "health_check_port",
            "its health check calls `localhost`, which means the IPv6 address ::1, but the app listens on IPv4",
            evidence: evidence, fix: "use 127.0.0.1 in the check, or let the node do it", flags: flags, guess: true)
    }

    /// From a shell's `sh: curl: not found`, or runc's `exec: "curl": executable file not found`.
    static func missingProgram(_ text: String) -> String? {
        let parts: [String] = text.replacingBytes("\n", with: ":").splitBytes(at: ":")
        var errors: [String] = [" not found", " command not found", " executable file not found"]
        if text.containsBytes(" exec: ") { errors.append(" no such file") }
        guard let end = parts.firstIndex(where: { part in errors.contains(where: part.hasBytePrefix) }),
            parts[..<end].contains(where: { $0.hasByteSuffix("sh") || $0.hasByteSuffix(" exec") })
        else { return nil }
        return parts[end - 1].splitBytes(at: " ").last?.replacingBytes("\"", with: "")
    }

    /// The URL of the container itself that a command such as `curl` requests.
    static func target(of probe: HealthCheck.Probe) -> (port: UInt16, path: String)? {
        guard case .command(let words) = probe else { return nil }
        for word in words.flatMap({ $0.split { " '\";".contains($0) } }) {
            let url: Substring = word.dropFirst(word.hasPrefix("http://") ? 7 : 0)
            let host: Substring = url.prefix { $0 != "/" }
            let parts: [String] = host.splitBytes(at: ":")
            guard ["localhost", "127.0.0.1", "0.0.0.0"].contains(parts.first), !url.contains("$"),
                word.hasPrefix("http://") || word.contains(where: ":/".contains),
                let port = parts.count > 1 ? UInt16(parts[1]) : 80
            else { continue }
            return (port, host.endIndex == url.endIndex ? "/" : String(url[host.endIndex...]))
        }
        return nil
    }
}
