// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// A task calls a port on which nothing listens. The state and the callee's sockets give the cause, so a fix ends the
/// finding at once.
enum RefusedCall {
    /// The refused calls of one service to one port of another service, or of an address outside the cluster.
    struct Call {
        var caller: TaskRow
        var callee: ServiceRow?
        var seen: NetworkObservation.Calls
        /// The caller's complaints.
        var log: [String] = []
    }

    // Finding `callee_down`: the app calls a service that has no ready replica.
    static let calleeDownCode: String = "callee_down"

    private static let errorWords: [String] = [
        "refused", "can't connect", "cannot connect", "could not connect", "couldn't connect", "failed to connect",
        "unable to connect", "connection error", "connectionerror",
    ]

    static func find(_ facts: Facts) throws -> [Finding] {
        guard facts.observed.nodes.values.contains(where: { $0.network?.calls.isEmpty == false }) else { return [] }
        let (services, tasks): ([ServiceRow], [TaskRow]) = (try facts.state.services(), try facts.state.tasks())
        let policies: BlockedCall = try BlockedCall(facts, services)
        var found: [Finding] = []
        for call in try calls(facts, services, tasks) {
            // One attempt may be a probe for an optional service.
            let isFault: Bool =
                facts.isTroubled(call.caller)
                || facts.isAfterStart(call.seen.at, of: call.caller) && (call.seen.count >= 3 || !call.log.isEmpty)
            var finding: Finding? = try policies.finding(call)
            if !isFault {
                finding?.severity = .note
            } else if finding == nil {
                finding = try cause(of: call, services, facts)
            }
            guard var finding else { continue }
            finding.reasonCode = .networkFailed
            finding = facts.dated(finding, of: call.caller)
            if let place = found.firstIndex(where: { $0.object == finding.object && $0.message == finding.message }) {
                found[place].affects += finding.affects
                found[place].evidence += found[place].evidence.count < 3 ? finding.evidence : []
            } else {
                found.append(call.log.isEmpty ? finding : finding.showing(call.log.suffix(1), of: call.caller))
            }
        }
        return found
    }

    private static func calls(_ facts: Facts, _ services: [ServiceRow], _ tasks: [TaskRow]) throws -> [Call] {
        let examined: Set<ObjectKey> = Set(facts.apps.map(\.app.key))
        let failed: Set<TaskID> = Set(facts.apps.flatMap(facts.callers).map(\.id))
        let byAddress: [IPv4Address: [TaskRow]] = Dictionary(grouping: tasks, by: \.address)
        var calls: [Call] = []
        for node in facts.nodes {
            for seen in facts.observed.nodes[node.id]?.network?.calls ?? [] where seen.outcome == .refused {
                // An address belongs to one task after the other.
                func owner(_ address: IPv4Address) -> TaskRow? {
                    byAddress[address]?.filter { $0.createdAt <= seen.at }.max { $0.sequence < $1.sequence }
                }
                // The callee's node records the same refusal.
                guard let caller = owner(seen.source), caller.node == node.id, facts.isVisible(caller.app.namespace),
                    caller.goal == .run && !caller.hasEndedWell || failed.contains(caller.id),
                    facts.isCurrent(seen.at, for: caller)
                else { continue }
                let target: TaskRow? = owner(seen.destination)
                let callee: ServiceRow? = services.first {
                    $0.vip == seen.destination || $0.app == target?.app && $0.name == target?.service
                }
                if !examined.contains(caller.app) {
                    guard let callee, examined.contains(callee.app),
                        try facts.state.job(caller.app)?.state.isEnded != true
                    else { continue }
                }
                let log: [String] = facts.log(of: caller, since: seen.at + -5_000, containing: errorWords).map(\.text)
                let place: Int? = calls.firstIndex { other in
                    (other.caller.app, other.caller.service, other.seen.port) == (caller.app, caller.service, seen.port)
                        && (callee == nil ? other.seen.destination == seen.destination : other.callee == callee)
                }
                guard let place else {
                    calls.append(Call(caller: caller, callee: callee, seen: seen, log: log))
                    continue
                }
                let count: Int64 = calls[place].seen.count + seen.count
                if seen.at > calls[place].seen.at {
                    calls[place] = Call(caller: caller, callee: callee, seen: seen, log: log)
                }
                calls[place].seen.count = count
            }
        }
        return calls.sorted { ($0.caller.app, $0.seen.port) < ($1.caller.app, $1.seen.port) }
    }

    private static func cause(of call: Call, _ services: [ServiceRow], _ facts: Facts) throws -> Finding? {
        let (caller, port): (TaskRow, HostPort) = (call.caller, call.seen.port)
        var finding: Finding = Finding("call_refused", facts.object(of: caller), "")
        guard let callee = call.callee, let app = try AppPicture(facts.state, callee.app, nodes: facts.nodes) else {
            return try unknownDestination(call, finding, facts)
        }
        let running: [TaskRow] = app.tasks.filter {
            $0.service == callee.name && $0.goal == .run && $0.status.pid != nil && app.silent[$0.node] == nil
        }
        let sockets: [NetworkObservation.Sockets] = running.compactMap(facts.sockets)
        if sockets.contains(where: { $0.listener(on: port)?.scope == .reachable }),
            running.contains(where: \.status.ready)
        {
            return nil
        }
        let isDown: Bool =
            !running.contains(where: \.status.ready) && sockets.allSatisfy { $0.listener(on: port) == nil }
        guard facts.isVisible(callee.app.namespace) else {
            guard isDown || !sockets.isEmpty else { return nil }
            finding.message = "a service in another namespace refuses the calls to its port \(port.shown)"
            finding.setFix("check the port, and ask the owner of that service whether it runs")
            return finding
        }
        if isDown { return down(callee, app, call, facts) }
        guard let own = sockets.first, callee.spec.options?.network != .host else { return nil }
        let name: String = callee.app.name(ofService: callee.name)
        if let listener = own.listener(on: port) {
            guard listener.scope != .reachable else { return down(callee, app, call, facts) }
            finding.affects = [finding.object]
            finding.object = .app(callee.app, service: callee.name)
            finding.message = "the container \(listener.limitation), so other services cannot reach it"
            finding.evidence = [refusals(call, facts)]
            finding.setFix("make the app listen on 0.0.0.0:\(port.number)")
            return finding
        }
        let open: [HostPort] = own.open(port.protocol)
        let isYoung: Bool = running.allSatisfy { facts.uptime(of: $0) < UnreachablePort.startMilliseconds }
        if isYoung, open.isEmpty { return nil }
        finding.message =
            "its calls to port \(port.shown) of `\(name)` are refused: "
            + (open.isEmpty ? "nothing listens there" : "that service listens on \(open.shown)")
        finding.evidence = [refusals(call, facts)]
        finding.guess = isYoung
        finding.setFix("make `\(name)` listen on 0.0.0.0:\(port.number)")
        var meant: UInt16? = open.count == 1 ? open[0].number : nil
        if let published = callee.spec.ports.first(where: {
            $0.hostPort == port.number && $0.containerPort != port.number
        }) {
            meant = published.containerPort
            finding.evidence.append(
                "\(port.number) is the published port; services call each other at the container port")
        }
        guard !open.isEmpty else { return finding }
        finding.setFix(meant.map { "call port \($0) instead" } ?? "call one of these ports instead")
        let hosts: [String] = [HostSetting.host(of: callee, among: services, from: caller.app), callee.name]
        let settings: [HostSetting] = HostSetting.all(naming: hosts, in: caller.spec).filter { $0.port == port.number }
        HostSetting.change(settings, of: caller, port: meant, in: &finding)
        let variables: [String] = caller.spec.environment.filter {
            $0.key.hasSuffix("_PORT") && $0.value == "\(port.number)" && $0.key.allSatisfy { $0.isLetter || $0 == "_" }
        }.map(\.key)
        if settings.isEmpty, variables.count == 1, let meant, finding.object.kind == "app" {
            finding.setCommand(caller.app.update(service: caller.service, [("env", "\(variables[0])=\(meant)")]))
        }
        return finding
    }

    /// The finding is about the callee, so that all its callers share it.
    private static func down(_ callee: ServiceRow, _ app: AppPicture, _ call: Call, _ facts: Facts) -> Finding {
        let (name, flag): (String, String) = (callee.app.name(ofService: callee.name), callee.app.namespaceFlag)
        var finding: Finding = Finding(
            calleeDownCode, .app(callee.app, service: callee.name), "", evidence: [refusals(call, facts)],
            fix: "start it",
            affects: [facts.object(of: call.caller)],
            replaces: [DependencyDown.code, StoppedServices.code, "scaled_to_zero"])
        finding.about = "service \(name)"
        if app.isStopped || app.stoppedServices.contains(callee.name) {
            finding.message = "is stopped, so calls to it are refused"
            let stopped: String = app.isStopped ? callee.app.name : "\(callee.app.name)/\(callee.name)"
            finding.setCommand("\(FixAction(.appStart, [stopped], namespace: callee.app.namespace))")
        } else if callee.replicas == 0, !callee.spec.isGlobal {
            finding.message = "is scaled to zero, so calls to it are refused"
            finding.setCommand("\(callee.app.action(.appScale, service: callee.name, "1"))")
        } else if facts.apps.contains(where: { $0.app.key == callee.app }) {
            // The merge adds this to the finding that says why it has no replica.
            var symptom: Finding = Finding(DependencyDown.code, facts.object(of: call.caller), refusals(call, facts))
            symptom.causedBy = .anything(about: finding.object)
            return symptom
        } else {
            finding.message = "has no ready replica, so calls to it are refused"
            finding.setFix("find the cause with `hivemind why app \(callee.app.name)\(flag)`")
            finding.replaces = []
        }
        return finding
    }

    /// Nothing but the end of the refusals shows that these have been fixed, so they must be fresh.
    private static func unknownDestination(_ call: Call, _ base: Finding, _ facts: Facts) throws -> Finding? {
        let (caller, address): (TaskRow, IPv4Address) = (call.caller, call.seen.destination)
        guard facts.now - call.seen.at < 15_000 || caller.status.pid == nil else { return nil }
        var finding: Finding = base
        let ranges: AddressRanges = try facts.state.meta().ranges
        if ranges.virtual.contains(address) {
            finding.message =
                "it calls \(address), which belongs to no service; it may have cached that of a deleted app"
            finding.setFix(
                "use the service's name, and make the app resolve it again",
                command: "\(caller.app.action(.appRestart, service: caller.service))")
            return finding
        }
        guard !call.log.isEmpty else { return nil }
        finding.message = "\(address) refuses its connections to port \(call.seen.port.shown)"
        finding.setFix("check that the server runs there, and that it listens on that address and port")
        return finding
    }

    static func refusals(_ call: Call, _ facts: Facts) -> String {
        let owner: Finding.Object = facts.object(of: call.caller)
        return "a call from `\(call.caller.app.name(ofService: call.caller.service))`"
            + (owner.namespace == call.callee?.app.namespace ?? owner.namespace
                ? "" : " in `\(call.caller.app.namespace)`")
            + " to port \(call.seen.port.shown) was last refused \(max(0, facts.now - call.seen.at) / 1_000) s ago"
    }
}
