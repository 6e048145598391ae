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
    /// The members choose another leader within it, most often.
    private static let electionMilliseconds: Int64 = 1_000

    /// What the commands that are named end with.
    static func context(of key: ObjectKey) -> String {
        key.namespace == ObjectKey.defaultNamespace ? "" : " --namespace \(key.namespace)"
    }

    /// The app, or services of it, that people have stopped.
    static func stopped(_ picture: AppPicture, _ state: StateView) throws -> [WhyView.Item] {
        let key = picture.app.key
        if picture.isStopped {
            let since: String = try state.stopTime(of: key).map { " at \($0)" } ?? ""
            let reason = Reason(
                .stopped, "somebody stopped it\(since)", hint: "hivemind start \(key.name)\(context(of: key))")
            return [WhyView.Item(about: "app \(key.name)", reason: reason)]
        }
        let times: [String: Timestamp] = try state.serviceStopTimes(of: key)
        var items: [WhyView.Item] = []
        for service in picture.services where !service.removed && picture.stoppedServices.contains(service.name) {
            let reason: Reason
            if let since = times[service.name] {
                reason = Reason(
                    .stopped, "somebody stopped it at \(since)",
                    hint: "hivemind start \(key.name)/\(service.name)\(context(of: key))")
            } else {
                // A guest is where its host is, and nobody stopped it itself.
                let host: String = service.spec.options?.networkOf ?? ""
                let command = times[host] == nil ? "app scale \(key.name)/\(host) 1" : "start \(key.name)/\(host)"
                reason = Reason(
                    .stopped, "it has the network of `\(host)`, of which nothing runs",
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
        case .rolledBack where !rollout.isTakenBack: outcome = "it failed, and the release before it runs again"
        case .failed: outcome = "it failed"
        default: return nil
        }
        let cause: String = rollout.reason?.message ?? "no reason was given"
        let end = context(of: key)
        var hint = "`hivemind app history \(key.name)\(end)` lists what was released, "
        hint += "`hivemind logs \(key.name) --previous\(end)` prints what ended"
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
            reason.code, "\(reason.message) (it may have \(mebibytes) MiB)",
            hint: "find the leak, or give it more: \(command)")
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
                .portInUse, "another program of the node uses it",
                hint: "`sudo ss -lntup` names the program there: stop it, or publish another port")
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
            "it has had no leader for \(milliseconds / 1_000) s: nothing is started, moved or changed until a majority "
            + "of its voters answers"
        let hint =
            "`hivemind cluster status` names who is silent; if they are lost for ever: "
            + "sudo hivemind cluster recover --dry-run"
        return WhyView.Item(about: "the cluster", reason: Reason(.waiting, message, hint: hint))
    }
}
