// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Names the policies and networks that block a refused call, and the commands that allow it.
struct BlockedCall {
    /// The rules that block a call at one end.
    private struct Block {
        var rules: [String]
        /// The policies and networks among the rules.
        var objects: [Finding.Object] = []
        var command: String?
        var alternative: String?
    }

    private let facts: Facts
    private let services: [ServiceRow]
    private let rules: Reachability.Rules
    private let reachability: Reachability

    init(_ facts: Facts, _ services: [ServiceRow]) throws {
        self.facts = facts
        self.services = services
        var rules: Reachability.Rules = try Reachability.Rules(facts.state)
        // Policies name a job that has ended as they name its next run.
        for app in facts.apps { rules.jobs[app.app.key] = app.job?.name }
        self.rules = rules
        reachability = Reachability([], rules)
    }

    /// Nil if the call is allowed now.
    func finding(_ call: RefusedCall.Call) throws -> Finding? {
        let task: TaskRow = call.caller
        let service: String = ReleaseCommand.service(ofTask: task.service) ?? task.service
        guard let row = services.first(where: { $0.app == task.app && $0.name == service }) else { return nil }
        let (caller, port): (Reachability.Member, HostPort) = (Reachability.Member(row), call.seen.port)
        // Finding `call_blocked`: a network policy, or the isolation of a project or namespace, blocks calls.
        var finding: Finding = Finding(
            "call_blocked", facts.object(of: task), "", evidence: [RefusedCall.refusals(call, facts)])
        var (blocks, target): ([Block], String) = ([], "\(call.seen.destination)")
        if let service = call.callee {
            let callee: Reachability.Member = Reachability.Member(service)
            let isVisible: Bool = facts.isVisible(callee.app.namespace)
            target = isVisible ? "`\(callee.app.name(ofService: callee.service))`" : "a service in another namespace"
            if isVisible { finding.affects = [.app(callee.app, service: callee.service)] }
            let isNamed: Bool = reachability.policyPassage(from: caller, to: callee).allows(port)
            let isNear: Bool = reachability.defaultPassage(from: caller, to: callee).allows(port)
            if !reachability.egressPassage(from: caller, to: callee).allows(port) {
                let name: String =
                    callee.app.namespace == caller.app.namespace
                    ? callee.app.name(ofService: callee.service) : "namespace:\(callee.app.namespace)"
                blocks.append(
                    try egress(
                        of: caller, to: isVisible ? "\(name):\(port.shown)" : nil,
                        named: isVisible ? callee.app.name : ""))
            }
            if !isVisible {
                let line: String =
                    "the owner of that service can allow them: `hivemind network policy create NAME --exception --to "
                    + "APP:\(port.shown) --from namespace:\(caller.app.namespace)`"
                if !isNamed || !isNear {
                    blocks.append(Block(rules: ["a rule of that namespace"], alternative: isNamed ? line : nil))
                }
            } else {
                if !isNamed { blocks.append(try ingress(caller, callee, port)) }
                if !isNear { blocks.append(try isolation(caller, callee, port)) }
            }
        } else {
            let (address, ranges): (IPv4Address, AddressRanges) = (call.seen.destination, try facts.state.meta().ranges)
            // No rule keeps a container from its own node.
            let isOwnNode: Bool = facts.nodes.contains { $0.id == task.node && $0.address == "\(address)" }
            guard !ranges.virtual.contains(address), !ranges.containers.contains(address), !isOwnNode else {
                return nil
            }
            if caller.isConfined { blocks.append(Block(rules: ["its internal network, which has no route out,"])) }
            if let open = reachability.ranges(of: caller),
                !open.contains(where: { $0.range.contains(.v4(address)) && ($0.port ?? port) == port })
            {
                blocks.append(
                    try egress(
                        of: caller, to: "\(address):\(port.shown)", named: "\(address)".replacing(".", with: "-")))
            }
        }
        let names: [String] = blocks.flatMap(\.rules)
        guard !names.isEmpty else { return nil }
        finding.message =
            "\(names.joined(separator: " and ")) \(names.count == 1 ? "blocks" : "block") the calls from "
            + "`\(name(of: caller))` to port \(port.shown) of \(target)"
        let commands: [String] = blocks.compactMap(\.command)
        let owner: String =
            finding.affects.first?.namespace.flatMap {
                $0 == task.app.namespace ? nil : "; the service is in namespace `\($0)`"
            } ?? ""
        finding.evidence += blocks.compactMap(\.alternative)
        finding.affects += blocks.flatMap(\.objects)
        guard commands.count == blocks.count else {
            finding.setFix("if these calls are wanted, ask the owner of that rule to allow them\(owner)")
            return finding
        }
        // A policy cannot name a single app of another namespace.
        let isForeign: Bool = call.callee?.app.namespace ?? task.app.namespace != task.app.namespace
        let warning: String = isForeign ? "; this opens the port for all apps of the other namespace" : ""
        finding.setFix(
            "if these calls are wanted, allow them\(warning)", command: Hint(text: commands.joined(separator: " && ")))
        return finding
    }

    private func name(of member: Reachability.Member) -> String {
        rules.jobs[member.app] ?? member.app.name(ofService: member.service)
    }

    /// The default isolation of the callee's networks, project or namespace.
    private func isolation(
        _ caller: Reachability.Member, _ callee: Reachability.Member, _ port: HostPort
    ) throws -> Block {
        let namespace: String = callee.app.namespace
        let isNeighbour: Bool = caller.app.namespace == namespace
        let source: String = isNeighbour ? name(of: caller) : "namespace:\(caller.app.namespace)"
        let target: String = "\(callee.app.name)/\(callee.service):\(port.shown)"
        let key: ObjectKey = try policyKey(
            "allow-\(caller.app.name)-to-\(callee.app.name)", for: "\(source) \(target)", in: namespace)
        let scope: String = isNeighbour ? key.namespaceFlag : " --namespace \(namespace)"
        let command: String =
            "hivemind network policy create \(key.name) --exception --to \(target) --from \(source)\(scope)"
        guard isNeighbour, let network: String = callee.joinedNetworks.first else {
            let rule: String = isNeighbour ? "the lack of a network" : "the isolation of namespace `\(namespace)`"
            return Block(rules: [rule], command: command)
        }
        return Block(
            rules: ["network `\(network)`, which the caller has not joined,"],
            objects: [Finding.Object("network", namespace: namespace, name: network)], command: command,
            alternative: caller.joinedNetworks.isEmpty
                ? "the caller can also join that network, with `--network \(network)`"
                : "the caller's Compose file can also join that network: `networks: [default, \(network)]` in the "
                    + "service, and `networks: {\(network): {external: true}}` at the top level")
    }

    private func ingress(_ caller: Reachability.Member, _ callee: Reachability.Member, _ port: HostPort) throws -> Block
    {
        let (policies, namespace): ([NetworkPolicyRow], String) = (
            reachability.policies(for: callee), callee.app.namespace
        )
        // A first policy for a single service would shut out the rest of its app.
        let target: String =
            callee.app.name + (policies.contains { $0.spec.to.service != nil } ? "/\(callee.service)" : "")
        let source: String = caller.app.namespace == namespace ? name(of: caller) : "namespace:\(caller.app.namespace)"
        let isProtected: Bool = rules.administratorPolicies.ingressDefaults.contains(namespace) && source.contains(":")
        // Commands without a namespace get that of the finding.
        let scope: String =
            namespace == ObjectKey.defaultNamespace && source.contains(":") ? " --namespace \(namespace)" : ""
        return Block(
            rules: reachability.refusals(of: callee), objects: policies.map { Finding.Object("policy", $0.key) },
            command: try command(
                "\(caller.app.name)-to-\(callee.app.name)", in: namespace,
                "--to \(target):\(port.shown) --from \(source)\(scope)",
                besides: policies.map(\.key), isProtected: isProtected))
    }

    private func egress(of caller: Reachability.Member, to target: String?, named name: String) throws -> Block {
        let (policies, namespace): ([EgressPolicyRow], String) = (
            reachability.egressPolicies(for: caller), caller.app.namespace
        )
        let source: String =
            rules.jobs[caller.app]
            ?? caller.app.name + (policies.contains { $0.spec.from.service != nil } ? "/\(caller.service)" : "")
        return Block(
            rules: reachability.egressRefusals(of: caller).map { policies.isEmpty ? $0 : "egress \($0)" },
            objects: policies.map { Finding.Object("policy", $0.key) },
            command: try target.flatMap {
                try command(
                    "\(caller.app.name)-out-\(name)", in: namespace, "--egress --from \(source) --to \($0)",
                    besides: policies.map(\.key),
                    isProtected: rules.administratorPolicies.egressDefaults.contains(namespace))
            })
    }

    /// A tenant cannot widen an administrator's rule, and an administrator's policy would override the tenant's.
    private func command(
        _ wish: String, in namespace: String, _ flags: String, besides policies: [ObjectKey], isProtected: Bool
    ) throws -> String? {
        let isAdministrators: Bool = policies.contains(where: rules.administratorPolicies.policies.contains)
        if facts.visibleNamespace != nil, isAdministrators || isProtected { return nil }
        if facts.visibleNamespace == nil, !policies.isEmpty, !isAdministrators { return nil }
        let key: ObjectKey = try policyKey(wish, for: flags, in: namespace)
        return "hivemind network policy create \(key.name) \(flags)\(key.namespaceFlag)"
    }

    /// Ends with a hash of the rule, so that two fixes of one report get different names.
    private func policyKey(_ wish: String, for rule: String, in namespace: String) throws -> ObjectKey {
        try facts.state.freePolicyKey("\(wish.prefix(25))-\(StableHash.short(rule))", in: namespace)
    }
}
