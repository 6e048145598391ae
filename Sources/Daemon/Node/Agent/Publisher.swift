// SPDX-License-Identifier: Apache-2.0
package import Logging
package import Model
internal import Orchestrator
internal import ServiceLifecycle
internal import Synchronization

/// Brings names and balancing rules to the newest tables, one after the other, and says when they are in force.
///
/// Tables that arrive while one is being programmed replace each other: only the newest counts.
package final class Publisher: Service {
    /// Ports that another program has are tried again so often.
    static let retryInterval: Duration = Period.seconds(10)

    private let networking: any Networking
    private let names: any NameService
    private let log: Logger
    private let hasSharedIPv6: @Sendable () -> Bool
    private let proxied: @Sendable (UInt64) -> Set<IPv4Address>
    private let retryInterval: Duration
    private let done: @Sendable (UInt64) -> Void
    private let latest = Mutex<(names: NameTable, balancing: BalancingTable)?>(nil)
    private let changes: AsyncStream<Void>
    private let changed: AsyncStream<Void>.Continuation
    /// The index of the newest tables that were applied, or that failed to apply.
    private let attempted: Mutex<UInt64> = Mutex(0)
    private let applied: Atomic<UInt64> = Atomic(0)
    private let refused = Mutex<[PublishedPort]>([])
    private let inForce = Atomic<UInt64>(0)

    /// - Parameters:
    ///   - proxied: the addresses that the web proxy may still use because it is behind the state at this index.
    ///   - hasSharedIPv6: whether the containers of all nodes are reached by IPv6; `refresh` when that changes.
    package init(
        networking: any Networking, names: any NameService, log: Logger,
        retryInterval: Duration = Publisher.retryInterval,
        proxied: @escaping @Sendable (UInt64) -> Set<IPv4Address> = { _ in [] },
        hasSharedIPv6: @escaping @Sendable () -> Bool, done: @escaping @Sendable (UInt64) -> Void
    ) {
        self.retryInterval = retryInterval
        self.networking = networking
        self.names = names
        self.log = log
        self.hasSharedIPv6 = hasSharedIPv6
        self.proxied = proxied
        self.done = done
        (changes, changed) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    /// Ports that could not be published because a program of the host listens there.
    package var refusedPorts: [PublishedPort] { refused.withLock { $0 } }

    /// The names and rules of this node follow the state up to this index.
    package var indexInForce: UInt64 { inForce.load(ordering: .relaxed) }

    /// Also for an index that needs no new tables.
    package func confirm(_ index: UInt64) { inForce.max(index, ordering: .relaxed) }

    package func publish(_ names: NameTable, _ balancing: BalancingTable) {
        latest.withLock { $0 = (names, balancing) }
        changed.yield()
    }

    /// Waits for the tables that were published so far, for at most two seconds.
    func settle() async {
        guard let wanted = latest.withLock({ $0?.balancing.index }) else { return }
        let end: ContinuousClock.Instant = .now + .seconds(2)
        while attempted.withLock({ $0 < wanted }), ContinuousClock.now < end, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(2))
        }
    }

    /// Waits until the egress rules for a container's address are in force, so that they apply to its first packet.
    func awaitLimits(of address: IPv4Address) async throws {
        guard let table = latest.withLock({ $0?.balancing }), let guards = table.guards,
            guards.confined.contains(address) || guards.limits.contains(where: { $0.addresses.contains(address) })
        else { return }
        let end: ContinuousClock.Instant = .now + .seconds(30)
        while applied.load(ordering: .relaxed) < table.index {
            guard ContinuousClock.now < end else {
                throw Problem(.timeout, "the node has not applied the egress rules", hint: "see the node's log")
            }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    /// Publishes the same again: what else counts has changed.
    package func refresh() { changed.yield() }

    package func run() async throws {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.publishChanges() }
            group.addTask { await self.retryRefused() }
            _ = await group.next()
            group.cancelAll()
        }
    }

    /// Nobody says when the other program has ended.
    private func retryRefused() async {
        await cancelWhenGracefulShutdown { [self] in
            while !Task.isCancelled {
                // Cancelled, it ends at once, and so does the loop.
                try? await Task.sleep(for: retryInterval)
                if !refusedPorts.isEmpty { refresh() }
            }
        }
    }

    /// The services that `table` drops although the web proxy still sends requests to them, without their ports.
    private func stillProxied(among previous: [BalancedService], droppedBy table: BalancingTable) -> [BalancedService] {
        var addresses: Set<IPv4Address> = proxied(table.index)
        guard !addresses.isEmpty else { return [] }
        for service in table.services { addresses.remove(service.vip) }
        var kept: [BalancedService] = previous.filter { addresses.contains($0.vip) && !$0.publicEndpoints.isEmpty }
        for position in kept.indices { kept[position].ports = [] }
        return kept
    }

    private func publishChanges() async {
        var previous: [BalancedService] = []
        var keptUntil: ContinuousClock.Instant?
        for await _ in changes.cancelOnGracefulShutdown() {
            guard var tables = latest.withLock({ $0 }) else { continue }
            // Clients try such an address first, and wait long where nobody answers.
            if hasSharedIPv6() { tables.names.twins = await networking.twins() }
            await names.publish(tables.names)
            let index: UInt64 = tables.balancing.index
            var kept: [BalancedService] = stillProxied(among: previous, droppedBy: tables.balancing)
            // Their tasks stop after this time in any case.
            if let end = keptUntil, ContinuousClock.now >= end { kept = [] }
            if kept.isEmpty {
                keptUntil = nil
            } else {
                let limit: Duration = .milliseconds(NodeReconciler.drainMillisecondsMax)
                if keptUntil == nil { keptUntil = ContinuousClock.now + limit }
                tables.balancing.services += kept
                tables.balancing.services.sort { $0.vip < $1.vip }
            }
            do {
                defer { attempted.withLock { $0 = index } }
                let refused = try await networking.program(tables.balancing)
                applied.store(index, ordering: .relaxed)
                previous = tables.balancing.services
                let before = self.refused.withLock { old in
                    defer { old = refused }
                    return old
                }
                for port in refused where !before.contains(port) {
                    log.error("cannot publish port: another program uses it", metadata: ["port": "\(port)"])
                }
                if kept.isEmpty {
                    confirm(index)
                    done(index)
                } else {
                    // Draining tasks wait for `done` on every node, so they keep serving.
                    try? await Task.sleep(for: .milliseconds(50))
                    changed.yield()
                }
            } catch {
                log.warning("cannot apply network rules; will retry", metadata: ["error": "\(error)"])
                try? await Task.sleep(for: .milliseconds(500))
                changed.yield()
            }
        }
    }
}
