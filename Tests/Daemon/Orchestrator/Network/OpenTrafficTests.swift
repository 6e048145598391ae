// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import Testing

@testable import Findings
@testable import Orchestrator

/// Apps that ran at the previous level, when the level rises to 9.
@Suite struct OpenTrafficTests {
    private var ground: Ground

    init() throws {
        ground = try Ground(nodes: 1)
        try deploy("shop", isProject: true)
        try deploy("blog", isProject: true)
        try deploy("tool")
        try deploy("agent", in: "ops")
        try deploy("vault", isProject: true, internalPort: 5432)
        try deploy("ledger", isProject: true)
        let spec = try NetworkPolicySpec(to: "ledger", from: ["shop"])
        try ground.apply(.putNetworkPolicy(PutNetworkPolicy(policy: ObjectKey(name: "open-shop"), spec: spec)))
    }

    private mutating func deploy(
        _ name: String, in namespace: String = "default", isProject: Bool = false, internalPort: UInt16? = nil
    ) throws {
        var spec = ServiceSpec(name: name, image: "x:1", labels: isProject ? [ServiceSpec.projectLabel: name] : [:])
        if let internalPort {
            (spec.networks, spec.confined) = (["\(name)_back"], true)
            spec.ports = [PortSpec(hostPort: internalPort, containerPort: 80)]
        }
        try ground.deploy(ObjectKey(namespace: namespace, name: name), [spec])
        _ = try ground.settle(ObjectKey(namespace: namespace, name: name))
    }

    private mutating func rise() throws { try ground.apply(.raiseLevel(RaiseLevel(level: .level9))) }

    /// Every pair that can connect, and every published port.
    private func traffic() throws -> Set<String> {
        try ground.state.read { state in
            let reachability = try Reachability(state)
            var open = Set(try Tables.make(state, index: 1).balancing.ports.map { "port \($0.hostPort)" })
            for caller in reachability.members {
                for callee in reachability.members
                where caller != callee && reachability.passage(from: caller, to: callee) == .open {
                    open.insert("\(caller.service) to \(callee.service)")
                }
            }
            return open
        }
    }

    private func reported(to namespace: String? = nil) throws -> [String] {
        try ground.state.read { state in
            try OpenSinceUpgrade.find(Facts(state: state, apps: [], visibleNamespace: namespace, now: ground.now))
        }.map(\.object.name)
    }

    @Test mutating func `exactly what was open stays open, until its team deletes the exceptions`() throws {
        let before: Set<String> = try traffic()
        var parts = TableParts(node: "n1")
        try ground.state.read { try parts.read($0) }
        try rise()
        try expectEqual(traffic(), before)
        let names: [String] = ["open-blog", "open-namespace", "open-shop-2", "ports-vault-vault"]
        try expectEqual(reported(to: "default"), names)
        try expectEqual(reported(), names + ["open-namespace"])

        for name in names { try ground.apply(.changeTenantPolicy(.remove(policy: ObjectKey(name: name)))) }
        let left: Set<String> = try traffic().filter { !$0.hasSuffix("to agent") }
        expectEqual(left, ["shop to tool", "blog to tool", "vault to tool", "ledger to tool", "shop to ledger"])
        try ground.state.read { state in
            _ = try parts.update(state, apps: [], nodes: false, policies: true)
            try expectEqual(parts.joined(index: 1).balancing, Tables.make(state, index: 1, node: "n1").balancing)
        }
    }

    @Test mutating func `new projects and namespaces are private in an upgraded cluster`() throws {
        try rise()
        let before: Set<String> = try traffic()
        try deploy("late", isProject: true, internalPort: 6379)
        try deploy("wiki", isProject: true)
        try deploy("preview", in: "shop-pr-1")
        let added: Set<String> = try traffic().subtracting(before)
        expectEqual(added.filter { !$0.hasPrefix("wiki to") && !$0.hasPrefix("late to") }, [])
    }
}
