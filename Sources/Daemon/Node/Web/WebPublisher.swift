// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DaemonSupport
package import Logging
package import Model
internal import Orchestrator
package import Replication
package import Secrets
internal import ServiceLifecycle
package import Store
internal import Synchronization

/// What is in the way of web routes on this node, as its last look found it.
package final class WebObstacles: Sendable {
    private struct Servers: Sendable {
        var index: UInt64 = 0
        var current: Set<IPv4Address> = []
        /// Until when each counts as in use, in monotonic milliseconds.
        var former: [IPv4Address: Int64] = [:]
    }

    /// A replaced proxy process still forwards the requests of the connections that it has just accepted.
    private static let handoverMilliseconds: Int64 = 1_000

    /// Where the proxy of this node listens.
    package let ports: WebPorts
    private let found = Mutex<(obstacles: [WebObstacle], index: UInt64)>(([], 0))
    private let servers: Mutex<Servers> = Mutex(Servers())

    package init(ports: WebPorts) { self.ports = ports }

    package var all: [WebObstacle] { found.withLock { $0.obstacles } }
    /// The state up to here is in force.
    package var index: UInt64 { found.withLock { $0.index } }

    /// The addresses that the proxy may still use because it is behind the state at this index.
    package func addresses(inUseBefore index: UInt64) -> Set<IPv4Address> {
        let now: Int64 = Clock.monotonic()
        return servers.withLock { (known: inout Servers) -> Set<IPv4Address> in
            var addresses: Set<IPv4Address> = known.index < index ? known.current : []
            for (address, end) in known.former where now < end { addresses.insert(address) }
            return addresses
        }
    }

    /// Records that the proxy has loaded the table of the state at this index.
    func loaded(_ table: WebTable, index: UInt64) {
        var current: Set<IPv4Address> = []
        for target in table.targets {
            current.formUnion(target.servers)
            for share in target.shares { current.formUnion(share.servers) }
        }
        let now: Int64 = Clock.monotonic()
        servers.withLock { (known: inout Servers) -> Void in
            var former: [IPv4Address: Int64] = known.former.filter { now < $0.value }
            for address in known.current.subtracting(current) { former[address] = now + Self.handoverMilliseconds }
            known = Servers(index: index, current: current, former: former)
        }
    }

    /// - Returns: what was there before.
    package func replace(by obstacles: [WebObstacle], index: UInt64) -> [WebObstacle] {
        found.withLock { old in
            defer { old = (obstacles, index) }
            return old.obstacles
        }
    }
}

/// Has this node's web proxy serve what the state says, within a moment of every change.
package final class WebPublisher: Service {
    /// Between two looks at a state that changes all the time.
    private static let pause = Duration.milliseconds(100)
    /// A proxy that ended is back after it.
    private static let lookMilliseconds: Int64 = 500

    private let node: NodeID
    private let core: CoreOwner
    private let state: StateMachine
    private let networking: any Networking
    private let certificates: WebCertificates
    private let obstacles: WebObstacles
    private let log: Logger

    package init(
        node: NodeID, core: CoreOwner, state: StateMachine, networking: any Networking, seal: ClusterSeal,
        obstacles: WebObstacles, log: Logger
    ) {
        self.node = node
        self.core = core
        self.state = state
        self.networking = networking
        certificates = WebCertificates(seal: seal)
        self.obstacles = obstacles
        self.log = log
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown { [self] in
            var wasServing = true
            var plan: WebPlan = .empty
            var planned: StateMark = StateMark(core.proposals, milliseconds: 0)
            while !Task.isCancelled {
                if !planned.isCurrent {
                    let mark: StateMark = StateMark(core.proposals)
                    do { plan = try await state.read { [node] in try WebPlan.make($0, node: node) } } catch {
                        log.warning("cannot read web routes", metadata: ["error": "\(error)"])
                        try? await Task.sleep(for: .seconds(1))
                        continue
                    }
                    planned = mark
                }
                let isServing: Bool = !plan.routes.isEmpty || wasServing
                take(isServing ? await serve(plan, index: planned.index) : [], index: planned.index)
                wasServing = !plan.routes.isEmpty
                await planned.waitForChange(deadline: isServing ? Clock.monotonic() + Self.lookMilliseconds : .max)
                try? await Task.sleep(for: Self.pause)
            }
        }
    }

    private func serve(_ plan: WebPlan, index: UInt64) async -> [WebObstacle] {
        let (table, faults) = await certificates.table(plan)
        do {
            let found: [WebObstacle] = try await networking.serve(table)
            obstacles.loaded(table, index: index)
            return found + faults
        } catch {
            return Self.obstacles(for: reason(for: error), domains: table.targets.map(\.address.domain)) + faults
        }
    }

    /// Every namespace sees a fault of the whole proxy, so one that names a route is told in general words. Its details
    /// get the empty domain, which belongs to no namespace.
    static func obstacles(for fault: Reason, domains: [String]) -> [WebObstacle] {
        // Foreign text: HAProxy quotes any line of its configuration.
        guard domains.contains(where: { fault.description.containsBytes($0) }) else {
            return [WebObstacle(reason: fault)]
        }
        let general = Reason(
            fault.code, "the web proxy cannot apply the latest changes to its routes",
            hint: "ask an admin to run `hivemind doctor` on that node")
        return [WebObstacle(reason: general), WebObstacle(domain: "", reason: fault)]
    }

    private func take(_ found: [WebObstacle], index: UInt64) {
        let before = obstacles.replace(by: found, index: index)
        for reason in found.map(\.reason) where !before.contains(where: { $0.reason == reason }) {
            log.warning(
                "cannot serve all web routes",
                metadata: ["reason": "\(reason.message)", "hint": "\(reason.hint ?? "-")"])
        }
        if found.isEmpty, !before.isEmpty { log.notice("all web routes are served again") }
    }
}
