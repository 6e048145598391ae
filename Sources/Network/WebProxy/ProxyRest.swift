// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Synchronization

/// Tells the web proxy whose replicas have changed, so that it uses no connection to them again.
///
/// Apart from `WebProxy`, which may be waiting for seconds that a configuration is taken up: rules do not wait for that.
final class ProxyRest: Sendable {
    private let socket: ProxySocket
    /// `addresses` is nil until the routes are known: a proxy that another daemon has left may keep connections to any.
    private let known = Mutex<(addresses: Set<IPv4Address>?, services: [BalancedService]?)>((nil, nil))

    init(dataDirectory: String) { socket = ProxySocket(path: "\(dataDirectory)/web/\(ProxyConfiguration.socket)") }

    /// - Parameter isInForce: false before the proxy has them: it may have those of before as well.
    func know(_ targets: [WebTarget], isInForce: Bool) {
        let addresses = Set(targets.compactMap(ProxyKeeping.address))
        known.withLock { $0.addresses = isInForce ? addresses : $0.addresses?.union(addresses) }
    }

    /// Once the kernel has these. Where no proxy answers, none sends requests.
    func follow(_ services: [BalancedService]) async {
        let (addresses, before) = known.withLock { known in
            defer { known.services = services }
            return known
        }
        guard addresses?.isEmpty != true else { return }
        let changed = ProxyKeeping.changes(among: addresses ?? Set(services.map(\.vip)), from: before, to: services)
        guard !changed.isEmpty else { return }
        let commands = ProxyKeeping.commands(resting: changed)
        _ = try? await NetworkThread.runAside { [socket] in commands.allSatisfy { socket.ask($0) != nil } }
    }
}
