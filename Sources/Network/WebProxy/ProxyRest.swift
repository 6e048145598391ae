// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model
internal import Synchronization

/// Tells the web proxy whose replicas have changed, so that it uses no connection to them again.
///
/// Apart from `WebProxy`, which may be waiting for seconds that a configuration is taken up: rules do not wait for that.
final class ProxyRest: Sendable {
    private let ask: @Sendable (String) -> Bool
    private let pause: Duration
    private let warn: @Sendable ([IPv4Address]) -> Void
    /// `addresses` is nil until the routes are known: a proxy that another daemon has left may keep connections to any.
    private let known = Mutex<(addresses: Set<IPv4Address>?, services: [BalancedService]?)>((nil, nil))

    /// Addresses that the proxy has not confirmed, with the number of failed tries. Not empty while a task retries them.
    private let untold = Mutex<[IPv4Address: Int]>([:])

    convenience init(dataDirectory: String, warn: @escaping @Sendable ([IPv4Address]) -> Void) {
        let socket = ProxySocket(path: "\(dataDirectory)/web/\(ProxyConfiguration.socket)")
        let ask: @Sendable (String) -> Bool = { line in socket.ask(line) != nil }
        let report: @Sendable ([IPv4Address]) -> Void = { addresses in
            // A node that never had a proxy keeps no connections.
            if access(socket.path, F_OK) == 0 { warn(addresses) }
        }
        self.init(pause: .seconds(1), ask: ask, warn: report)
    }

    /// - Parameters:
    ///   - pause: before the proxy is told again.
    ///   - ask: gives it a line and says whether it answered; blocks.
    ///   - warn: receives the sorted virtual addresses that the proxy has not confirmed for a long time.
    init(
        pause: Duration, ask: @escaping @Sendable (String) -> Bool, warn: @escaping @Sendable ([IPv4Address]) -> Void
    ) {
        self.pause = pause
        self.ask = ask
        self.warn = warn
    }

    /// - Parameter isInForce: false before the proxy has them: it may have those of before as well.
    func know(_ targets: [WebTarget], isInForce: Bool) {
        let addresses = Set(targets.compactMap(ProxyKeeping.address))
        known.withLock { $0.addresses = isInForce ? addresses : $0.addresses?.union(addresses) }
    }

    /// Once the kernel has these. A proxy that is too busy to answer is told again until it answers, or no route has them.
    func follow(_ services: [BalancedService]) async {
        let (addresses, before) = known.withLock { known in
            defer { known.services = services }
            return known
        }
        guard addresses?.isEmpty != true else { return }
        let changed = ProxyKeeping.changes(among: addresses, from: before, to: services)
        guard !changed.isEmpty, await !tell(changed) else { return }
        let isFirst = untold.withLock { untold in
            defer { for address in changed { untold[address] = 0 } }
            return untold.isEmpty
        }
        if isFirst { Task { await tellAgain() } }
    }

    private func tell(_ addresses: [IPv4Address]) async -> Bool {
        let commands = ProxyKeeping.commands(resting: addresses)
        return (try? await NetworkThread.runAside { [ask] in commands.allSatisfy(ask) }) ?? false
    }

    private func tellAgain() async {
        var isOver = false
        while !isOver {
            // Nobody cancels it.
            try? await Task.sleep(for: pause)
            let addresses: [IPv4Address] = untold.withLock { untold in
                for address in untold.keys { untold[address, default: 0] += 1 }
                return untold.keys.sorted()
            }
            let isTold: Bool = await tell(addresses)
            let routed: Set<IPv4Address>? = known.withLock { $0.addresses }
            var lost: [IPv4Address] = []
            isOver = untold.withLock { untold in
                // An address with zero tries has changed again meanwhile.
                untold = untold.filter { ($0.value == 0 || !isTold) && routed?.contains($0.key) != false }
                lost = addresses.filter { untold[$0] == ProxyKeeping.restSeconds }
                return untold.isEmpty
            }
            if !lost.isEmpty { warn(lost) }
        }
    }
}
