// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// The two ends of calls, each by its own rules alone, so that `why` blames none for what the other refuses.
struct PolicyEnds {
    /// Networks, and who is let in.
    let inbound: Reachability
    /// Whom services may call.
    let outbound: Reachability

    private typealias Call = (caller: Reachability.Member, callee: Reachability.Member)
    private static let itemsMax = 10

    init(_ state: StateView) throws {
        let members: [Reachability.Member] = try state.services().filter { !$0.removed }.map { Reachability.Member($0) }
        var entering: Reachability.Rules = try Reachability.Rules(state)
        var leaving: Reachability.Rules = entering
        entering.egressPolicies = []
        entering.egressClosedNamespaces = []
        leaving.policies = []
        leaving.closedNamespaces = []
        var unbound: [Reachability.Member] = members
        for index in unbound.indices { unbound[index].networks = nil }
        inbound = Reachability(members, entering)
        outbound = Reachability(unbound, leaving)
    }

    /// Of calls that rules of an app allow: which the other end refuses, and after them which are bound to ports.
    func exceptions(of app: ObjectKey) -> [WhyView.Item] {
        var items: [WhyView.Item] = []
        var bound: [WhyView.Item] = []
        var said: Set<String> = []
        for call in allowedCalls(of: app) where items.count < Self.itemsMax {
            let about = "calls by \(Self.name(call.caller, app)) to \(Self.name(call.callee, app))"
            // Networks are a matter of the other end.
            var callee: Reachability.Member = call.callee
            callee.networks = nil
            let leaving: Reachability.Passage = outbound.passage(from: call.caller, to: callee)
            let entering: Reachability.Passage = inbound.passage(from: call.caller, to: call.callee)
            let ends: [(Reachability.Passage, String?)] = [
                (
                    leaving,
                    Self.words(leaving, outbound.egressRefusals(of: call.caller), in: call.caller.app.namespace, app)
                ),
                (entering, Self.words(entering, inbound.refusals(of: call.callee), in: call.callee.app.namespace, app)),
            ]
            for case (let passage, let message?) in ends where said.insert(about + message).inserted {
                let reason = Reason(.networkFailed, message, hint: "hivemind security network-policy matrix")
                let item = WhyView.Item(about: about, reason: reason)
                if case .refused = passage { items.append(item) } else { bound.append(item) }
            }
        }
        return Array((items + bound).prefix(Self.itemsMax))
    }

    /// Between members that have their networks.
    private func allowedCalls(of app: ObjectKey) -> [Call] {
        var byApp: [ObjectKey: [Reachability.Member]] = [:]
        for member in inbound.members { byApp[member.app, default: []].append(member) }
        var calls: [Call] = []
        for member in byApp[app] ?? [] {
            for entry in inbound.callers(of: member) ?? [] { calls.append((caller: entry.caller, callee: member)) }
            for entry in outbound.goals(of: member) ?? [] {
                for callee in byApp[entry.callee.app] ?? [] where callee.service == entry.callee.service {
                    calls.append((caller: member, callee: callee))
                }
            }
        }
        return calls
    }

    /// Of another namespace its name alone: who asks may see no more of it.
    private static func name(_ member: Reachability.Member, _ app: ObjectKey) -> String {
        if member.app == app { return "service \(member.service)" }
        if member.app.namespace == app.namespace { return "\(member.app)/\(member.service)" }
        return "namespace \(member.app.namespace)"
    }

    /// Nil where nothing is refused.
    private static func words(
        _ passage: Reachability.Passage, _ rules: [String], in namespace: String, _ app: ObjectKey
    ) -> String? {
        let shown: [String] = namespace == app.namespace ? rules : ["a policy in namespace `\(namespace)`"]
        let verb: String = shown.count == 1 ? "denies" : "deny"
        let subject: String = shown.joined(separator: ", ")
        switch passage {
        case .open: return nil
        case .refused: return "\(subject) \(verb) these connections"
        case .ports(let ports):
            let list: String = ports.map { $0.description }.joined(separator: ", ")
            return "\(subject) \(verb) all ports except \(list)"
        }
    }
}
