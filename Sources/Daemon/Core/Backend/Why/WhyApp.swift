// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// What `hivemind why` says of an app besides its tasks and nodes: who is to act, and by which command.
enum WhyApp {
    /// What a task wrote last: so many lines and characters of it.
    static let lastLines = 3
    static let lastCharacters = 400
    /// The number of logs that one answer reads.
    static let logsMax = 3
    /// The members choose another leader within it, most often.
    private static let electionMilliseconds: Int64 = 1_000

    /// What the commands that are named end with.
    static func context(of key: ObjectKey) -> String {
        key.namespace == ObjectKey.defaultNamespace ? "" : " --namespace \(key.namespace)"
    }

    /// The state of the app in one sentence.
    static func answer(_ app: AppView, cause: Reason?) -> String {
        var answer = "app `\(app.name)` is \(app.status.rawValue) (replicas: \(app.replicas.summary))"
        if let cause { answer += "; \(cause.message)" }
        if app.status == .stopped { answer += "; start it with `hivemind start \(app.name)`" }
        let stopped: [String] = app.services.filter { $0.stopped == true }.map { "`\($0.name)`" }
        if !stopped.isEmpty { answer += "; stopped: \(stopped.joined(separator: ", "))" }
        if let rollout = app.rollout, rollout.state == .rolledBack, !rollout.isTakenBack {
            answer += "; release \(rollout.release) failed and was rolled back"
        } else if let rollout = app.rollout, rollout.state == .failed {
            answer += "; release \(rollout.release) failed"
        }
        return answer
    }

    /// Whether the items already explain the app's own reason, which may have other words or a later restart count.
    static func isReported(_ reason: Reason, by items: [WhyView.Item]) -> Bool {
        items.contains { item in
            guard let other = item.reason else { return false }
            // Many unrelated reasons have the code `waiting`.
            // Display only: the reason of a placement quotes that of each node, in any wording.
            return other.code == reason.code && reason.code != .waiting || reason.message.contains(other.message)
        }
    }

    /// The app, or services of it, that people have stopped.
    static func stopped(_ picture: AppPicture, _ state: StateView) throws -> [WhyView.Item] {
        let key = picture.app.key
        if picture.isStopped {
            let since: String = try state.stopTime(of: key).map { " at \($0)" } ?? ""
            let reason = Reason(
                .stopped, "stopped manually\(since)", hint: "hivemind start \(key.name)\(context(of: key))")
            return [WhyView.Item(about: "app \(key.name)", reason: reason)]
        }
        let times: [String: Timestamp] = try state.serviceStopTimes(of: key)
        var items: [WhyView.Item] = []
        for service in picture.services where !service.removed && picture.stoppedServices.contains(service.name) {
            let reason: Reason
            if let since = times[service.name] {
                reason = Reason(
                    .stopped, "stopped manually at \(since)",
                    hint: "hivemind start \(key.name)/\(service.name)\(context(of: key))")
            } else {
                // A guest is where its host is, and nobody stopped it itself.
                let host: String = service.spec.options?.hostService ?? ""
                let command = times[host] == nil ? "app scale \(key.name)/\(host) 1" : "start \(key.name)/\(host)"
                reason = Reason(
                    .stopped,
                    "shares the \(service.spec.sharedPart) of service `\(host)`, which has no running replica",
                    hint: "hivemind \(command)\(context(of: key))")
            }
            items.append(WhyView.Item(about: "service \(service.name)", reason: reason))
        }
        return items
    }

    /// Why the last release did not come through; nil when it did, is on its way, or was taken back by hand.
    static func failure(of rollout: RolloutView, _ key: ObjectKey) -> WhyView.Item? {
        let outcome: String
        switch rollout.state {
        case .rolledBack where !rollout.isTakenBack: outcome = "failed and was rolled back"
        case .failed: outcome = "failed"
        default: return nil
        }
        let cause: String = rollout.reason?.message ?? "no reason was recorded"
        let end = context(of: key)
        var hint = "run `hivemind app history \(key.name)\(end)` to list the releases, "
        hint += "or `hivemind logs \(key.name) --previous\(end)` for the logs of exited containers"
        if let first = rollout.reason?.hint { hint = "\(first); \(hint)" }
        let time: String = rollout.endedAt.map { " at \($0)" } ?? ""
        return WhyView.Item(
            about: "release \(rollout.release)\(time)",
            reason: Reason(rollout.reason?.code ?? .rolledBack, "\(outcome): \(cause)", hint: hint))
    }

    /// - Returns: nil when there is nothing to read in them.
    static func lastWords(_ lines: [String]) -> String? {
        var said: [String] = []
        for line in lines where line.contains(where: { !$0.isWhitespace }) { said.append(line) }
        guard !said.isEmpty else { return nil }
        let text: String = said.suffix(lastLines).joined(separator: " / ")
        return text.count > lastCharacters ? "…\(text.suffix(lastCharacters))" : text
    }

    /// The last lines that are not empty. A line that each restart prints again appears once.
    static func excerpt(_ lines: [String]) -> [String] {
        var kept: [String] = []
        for line in lines where line.contains(where: { !$0.isWhitespace }) && line != kept.last { kept.append(line) }
        return kept.suffix(lastLines).map { $0.count > lastCharacters ? "…\($0.suffix(lastCharacters))" : $0 }
    }

    /// With the limit that a task met, and the command for a higher one. At its end it had used all of it.
    static func explained(_ reason: Reason, of task: TaskRow) -> Reason {
        // In a pod the limit may be that of another container.
        guard reason.code == .outOfMemory, task.spec.otherContainers.isEmpty,
            let limit = task.spec.resources.memoryBytes
        else { return reason }
        let mebibytes: Int64 = max(1, limit >> 20)
        let command =
            "hivemind app update \(task.app.name) --service \(task.service) --memory \(mebibytes * 2)m"
            + context(of: task.app)
        return Reason(
            reason.code, "\(reason.message) (the limit is \(mebibytes) MiB)",
            hint: "fix the memory leak or raise the limit: \(command)")
    }

    /// What every node publishes of it.
    static func published(_ app: AppView) -> [PublishedPort] {
        var ports: [PublishedPort] = []
        for port in app.ports where port.mode == .ingress {
            guard let hostPort = port.hostPort else { continue }
            ports.append(
                PublishedPort(
                    hostPort: hostPort, containerPort: port.containerPort, protocol: port.protocol,
                    hostAddress: port.hostAddress))
        }
        return ports
    }

    /// Ports of the app that a program of the node has.
    static func taken(_ refused: [PublishedPort], of app: AppView, on node: String) -> [WhyView.Item] {
        var items: [WhyView.Item] = []
        for port in refused {
            let isOurs = app.ports.contains { $0.hostPort == port.hostPort && $0.protocol == port.protocol }
            guard isOurs else { continue }
            let reason = Reason(
                .portInUse, "another program on the node is using this port",
                hint: "run `sudo ss -lntup` on that node to find the program and stop it, or publish another port")
            items.append(
                WhyView.Item(about: "port \(port.hostPort)/\(port.protocol.rawValue) on node \(node)", reason: reason))
        }
        return items
    }

    /// What is wrong with its domains, as with a certificate. That nothing answers yet is told by its tasks.
    static func domains(_ routes: [WebRouteView], of key: ObjectKey) -> [WhyView.Item] {
        var items: [WhyView.Item] = []
        for route in routes
        where route.namespace == key.namespace && route.spec.goals.contains(where: { $0.app == key.name }) {
            guard route.state != .waiting, let reason = route.reason else { continue }
            items.append(WhyView.Item(about: "route \(route.url)", reason: reason))
        }
        return items
    }

    /// Nothing else that is in the way can go away before.
    /// - Parameter milliseconds: since this node knew a leader.
    static func leaderless(_ milliseconds: Int64) -> WhyView.Item? {
        guard milliseconds >= electionMilliseconds else { return nil }
        let message =
            "no leader for \(milliseconds / 1_000) s: nothing can be started, moved or changed until a majority of "
            + "the voters responds"
        let hint =
            "run `hivemind cluster status` to see which nodes are unreachable; if they are permanently lost, run: "
            + "sudo hivemind cluster recover --dry-run"
        return WhyView.Item(about: "the cluster", reason: Reason(.waiting, message, hint: hint))
    }
}
