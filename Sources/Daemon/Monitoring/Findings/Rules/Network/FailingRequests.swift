// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// The recent requests of a route fail. The proxy's record says whether the app or the proxy produced the error.
enum FailingRequests {
    private typealias Request = NetworkObservation.Request

    private static let errorWords: [String] = [
        "error", "exception", "fatal", "panic", "fail", "refused", "denied", "timeout", "timed out", "cannot", "can't",
    ]
    private static let connectionWords: [String] = [
        "econnrefused", "connection refused", "etimedout", "connection timed out", "ehostunreach", "no route to host",
    ]
    private static let tlsWords: [String] = [
        "http request to an https", "http request was sent to https", "http_request", "wrong_version_number",
        "wrong version number", "not an ssl/tls record", "tls handshake", "ssl routines",
    ]
    private static let hostWords: [String] = [
        "allowed_hosts", "allowedhosts", "invalid http_host", "invalid host", "blocked host", "untrusted domain",
    ]

    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.services.flatMap { app, service, tasks -> [Finding] in
            let ready: [TaskRow] = tasks.filter { $0.status.ready && !$0.isQuiet }
            // Earlier requests went to containers that are gone.
            guard let start = ready.compactMap(\.status.startedAt).min() else { return [] }
            var found: [Finding] = []
            for route in try facts.routes(to: service, of: app) {
                let requests: [Request] = facts.requests(of: route, to: service.app).filter { request in
                    request.at >= start && request.fault != .clientLeft && request.fault != .clientSilent
                        && request.task.map { id in ready.contains { $0.id == id } } ?? true
                }
                let last: [Request] = Array(requests.suffix(20))
                guard let finding = finding(route, last, ready, facts) ?? redirectLoop(route, last, ready[0], facts)
                else { continue }
                // Several domains of one app fail for one reason.
                if let place = found.firstIndex(where: { $0.fix == finding.fix }) {
                    found[place].affects += finding.affects
                } else {
                    found.append(finding)
                }
            }
            return found
        }
    }

    /// The proxy does not record where a redirect leads, but a client that follows a loop repeats its request at once.
    private static func redirectLoop(_ route: RouteUse, _ requests: [Request], _ task: TaskRow, _ facts: Facts)
        -> Finding?
    {
        let burst: [Request] = Array(requests.suffix(5))
        guard route.row.spec.https != .off, burst.count == 5, burst[4].at - burst[0].at < 1_000,
            facts.now - burst[4].at < Facts.recentMilliseconds, burst.allSatisfy({ $0.target == burst[0].target }),
            requests.allSatisfy({ [301, 302, 303, 307, 308].contains($0.status) })
        else { return nil }
        // Finding `redirect_loop`: the app seems to redirect to HTTPS, which the proxy already provides.
        return Finding(
            "redirect_loop", facts.object(of: task),
            "the app redirects \(route.name) in a loop, because it sees plain HTTP behind the proxy",
            severity: .warning,
            evidence: ["it redirected the last \(requests.count) requests, 5 of them for one URL within a second"],
            fix: "make the app trust the header X-Forwarded-Proto, or turn off its own redirect to HTTPS", guess: true,
            affects: [route.object])
    }

    /// Scanners get 501 and 505 for their methods and versions.
    private static func isError(_ request: Request) -> Bool {
        request.fault != nil || request.status.map { $0 >= 500 && $0 != 501 && $0 != 505 } == true
    }

    /// The errors, unless they are few or over.
    private static func lastingErrors(_ requests: [Request]) -> [Request] {
        let errors: [Request] = requests.filter(isError)
        guard let last = requests.lastIndex(where: isError), last >= requests.count - 5,
            errors.count >= max(2, min(3, requests.count)), errors.count * 4 >= requests.count
        else { return [] }
        let isCured: Bool = requests[(last + 1)...].contains {
            $0.target == requests[last].target && ($0.task == requests[last].task || requests[last].task == nil)
        }
        let relapses: Int = zip(requests, requests.dropFirst()).count { !isError($0) && isError($1) }
        return isCured && relapses < 3 ? [] : errors
    }

    private static func finding(_ route: RouteUse, _ requests: [Request], _ tasks: [TaskRow], _ facts: Facts)
        -> Finding?
    {
        let errors: [Request] = lastingErrors(requests)
        let isAllRejected: Bool = requests.count >= 2 && requests.allSatisfy { [400, 403, 421].contains($0.status) }
        let failed: [Request] = isAllRejected ? requests : errors
        guard let first = failed.first, let last = failed.last else { return nil }
        let task: TaskRow = tasks.first { $0.id == last.task } ?? tasks[0]
        func log(_ words: [String]) -> [String] {
            facts.log(of: task, since: first.at + -5_000, containing: words).map(\.text)
        }
        let alike: Int = failed.count { $0.fault == last.fault && $0.status == last.status }
        let status: String = last.status.map { "status \($0)" } ?? "an error"
        let share: String = "\(alike) of the last \(requests.count) requests to \(route.name)"
        let logs: String = "hivemind logs \(task.app.name(ofService: task.service))\(task.app.namespaceFlag)"
        var finding: Finding = Finding(
            "route_errors", facts.object(of: task), "the app itself, not the proxy, returned \(status) for \(share)",
            fix: "correct the error in the app. For the full log, run `\(logs)`", affects: [route.object])
        finding.reasonCode = .networkFailed
        if tasks.count > 1, failed.allSatisfy({ $0.task == task.id }) {
            finding.evidence = ["all these requests went to replica `\(task.shownName)`"]
        }
        let isGarbled: Bool =
            failed.count == requests.count && (last.status == 400 || [.appLeft, .invalidAnswer].contains(last.fault))
        if isGarbled, !log(tlsWords).isEmpty || [443, 8443, 9443].contains(route.port) {
            finding.message = "the app expects HTTPS on port \(route.port), but the proxy sends plain HTTP"
            finding.evidence = ["\(share) got \(status)"]
            finding.guess = log(tlsWords).isEmpty
            finding.setFix("let the app serve plain HTTP; the proxy provides HTTPS to the clients")
            let plain: HostPort? = facts.sockets(of: task)?.open(.tcp)
                .first { [80, 8080, 8000].contains($0.number) && $0.number != route.port }
            if let plain, route.place == 0, task.spec.options?.network != .host {
                finding.setFix(
                    "use the app's port for plain HTTP; the proxy provides HTTPS to the clients",
                    command: route.change([("port", "\(plain.number)")]))
            }
            return finding.showing(log(tlsWords), of: task)
        }
        if isGarbled, route.row.spec.proxyProtocol == true || route.row.spec.http2 == true {
            let flag: String = route.row.spec.proxyProtocol == true ? "--proxy-protocol" : "--http2"
            finding.message = "\(route.name) uses \(flag), which the app does not seem to support"
            finding.evidence = ["\(share) got \(status)"]
            finding.setFix("enable that protocol in the app, or add the route again with --reset and without \(flag)")
            finding.guess = true
            return finding
        }
        if isAllRejected {
            guard !log(hostWords).isEmpty else { return nil }
            finding.setFix("add `\(route.row.address.domain)` to the host names that the app allows")
            return finding.showing(log(hostWords), of: task)
        }
        switch last.fault {
        case .unreachable:
            // While an app starts, and after its port has opened, such errors are no fault.
            guard facts.now - last.at < 15_000, facts.uptime(of: task) > Facts.recentMilliseconds else { return nil }
            finding.message = "the proxy could not connect to port \(route.port) for \(share)"
            finding.setFix("check that the app is not overloaded, and test the nodes with `hivemind network doctor`")
        case .appSilent:
            let seconds: Int = (route.row.spec.timeoutMilliseconds ?? 300_000) / 1_000
            finding.message =
                "the app did not respond within the timeout of \(seconds) s, so the proxy gave up on \(share)"
            finding.setFix(
                "make the app respond sooner, or allow it more time",
                command: route.change([("timeout", "\(min(max(seconds * 2, 60), 86_400))s")]))
        case .appLeft:
            finding.message = "the app closed the connection without a complete response for \(share)"
            let check: String = "check that port \(route.port) serves plain HTTP, not HTTPS or gRPC"
            finding.setFix("\(check), and look for a worker that crashes in `\(logs)`")
        case .invalidAnswer:
            finding.message = "the app's response was not valid HTTP, so the proxy returned \(status) for \(share)"
            finding.setFix("check that port \(route.port) serves plain HTTP, not HTTPS; a gRPC server needs --http2")
        case .clientLeft, .clientSilent, nil: break
        }
        let words: [String] = errorWords + KnownErrorRule.entries.flatMap(\.phrases)
        let lines: [String] = log(words)
        // Only what it logged for the last failure still holds.
        let newest: [String] = facts.log(of: task, since: last.at + -1_000, containing: words).suffix(3).map(\.text)
        if last.fault == nil, let known = newest.compactMap(KnownErrorRule.entry).last, known.source != .crash {
            finding.message += ": \(known.cause)"
            finding.setFix(Hint(text: known.fix))
            finding.replaces = [KnownErrorRule.code]
        } else if last.fault == nil,
            newest.contains(where: { connectionWords.contains(where: $0.lowercased().contains) })
        {
            finding.setFix("check the server to which its log says it cannot connect. For the full log, run `\(logs)`")
        }
        let passed: Int = requests.reversed().prefix { !isError($0) }.count
        if passed >= 3 {
            finding.severity = .warning
            finding.evidence.append("the last \(passed) requests succeeded, so it may be over")
        }
        if let rollout = facts.observed.rollouts[task.app], rollout.rest == .canary, last.fault == nil,
            failed.allSatisfy({ request in tasks.contains { $0.id == request.task && $0.release == rollout.release } })
        {
            finding.evidence = ["all these requests went to the canary of release \(rollout.release)"]
            finding.setFix("roll back the release", command: "\(FixAction(.rolloutAbort, task.app))")
            finding.replaces.append("release_waiting")
        }
        return finding.showing(
            lines.isEmpty ? facts.log(of: task).filter { first.at - $0.at <= 5_000 }.map(\.text) : lines, of: task)
    }
}
