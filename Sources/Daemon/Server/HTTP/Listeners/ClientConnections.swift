// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import NIOCore
internal import NIOSSL
internal import Synchronization

/// Shares the connections of one listener among its clients.
///
/// A connection is anonymous until a request on it is authenticated. When there are too many anonymous ones, the address with the
/// most loses its oldest. After that a connection counts against its caller's share. Both pools together stay below the
/// listener's limit, so it keeps accepting, and the rest is left to administrators.
final class ClientConnections: Sendable {
    private struct State {
        var pool: EvictingPool<ObjectIdentifier>
        var anonymous: [ObjectIdentifier: any Channel] = [:]
        var slots: [ObjectIdentifier: CallerPool.Slot] = [:]
    }

    private let state: Mutex<State>
    private let authenticated: CallerPool

    init(capacity: Int) {
        state = Mutex(State(pool: EvictingPool(capacity: max(1, capacity / 4))))
        authenticated = CallerPool(of: "connections", capacity: capacity / 2)
    }

    func opened(_ channel: any Channel) {
        let id = ObjectIdentifier(channel), owner = Self.owner(channel.remoteAddress?.ipAddress)
        let evicted: (any Channel)? = state.withLock { state in
            state.anonymous[id] = channel
            return state.pool.add(id, of: owner).flatMap { state.anonymous.removeValue(forKey: $0) }
        }
        channel.closeFuture.whenComplete { _ in
            self.state.withLock { state in
                state.pool.remove(id)
                state.anonymous[id] = nil
                state.slots[id] = nil
            }
        }
        if let evicted { Self.drop(evicted) }
    }

    /// Counts an anonymous connection of the web proxy against the client that it is for.
    func attribute(_ channel: any Channel, to address: String?) {
        let id = ObjectIdentifier(channel)
        state.withLock { state in
            // It replaces its own entry, so nothing is evicted.
            if state.anonymous[id] != nil { _ = state.pool.add(id, of: Self.owner(address)) }
        }
    }

    /// A connection stays with the first caller that used it.
    /// - Throws: `busy`; the connection stays anonymous.
    func identify(_ channel: any Channel, as caller: Caller) throws(Problem) {
        let id = ObjectIdentifier(channel)
        guard state.withLock({ $0.anonymous[id] != nil }) else { return }
        let slot = caller.poolClient == .administrator ? nil : try authenticated.take(for: caller)
        state.withLock { state in
            guard state.anonymous.removeValue(forKey: id) != nil else { return }
            state.pool.remove(id)
            state.slots[id] = slot
        }
    }

    /// One host usually has a whole /64 of IPv6.
    private static func owner(_ address: String?) -> String {
        guard let text = address else { return "" }
        guard case .v6(let value)? = IPAddress(text) else { return text }
        let subnet = IPSubnet("\(value)/64")
        return text.utf8.contains(UInt8(ascii: ".")) ? text : subnet.map { "\($0.network)" } ?? text
    }

    /// Closes below TLS, whose shutdown would wait for the peer's answer.
    private static func drop(_ channel: any Channel) {
        channel.eventLoop.execute {
            guard let tls = try? channel.pipeline.syncOperations.context(handlerType: NIOSSLServerHandler.self) else {
                return channel.close(promise: nil)
            }
            tls.close(promise: nil)
        }
    }
}
