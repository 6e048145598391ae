// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Dispatch
internal import Glibc
internal import HopsFiles
internal import HopsModel
internal import Synchronization

public struct BrokerAddress: Hashable, Sendable, CustomStringConvertible {
    public var host: String
    public var port: UInt16

    public init(host: String, port: UInt16) { (self.host, self.port) = (host, port) }

    public var description: String { ServiceURL.address(host: host, port: port) }
}

/// Decides where the library's connections go, and notices which ones fail. The library itself would retry forever.
final class Connections: Sendable {
    struct Failure {
        var code: KafkaCode
        var reason: String
    }

    private struct State {
        var attempts: [BrokerAddress: Int] = [:]
        var unresolved: [BrokerAddress: String] = [:]
        var failures: [BrokerAddress: Failure] = [:]
        var onlyBroker: BrokerAddress?
        var isClosed = false
    }

    /// A name can have several addresses, and the library tries one per attempt.
    private static let attemptsMax = 8
    private let bootstrap: [BrokerAddress]
    private let route: @Sendable (BrokerAddress) throws -> BrokerAddress
    private let state = Mutex(State())
    /// Advertised addresses wait here until a request needs them.
    private let learned = DispatchSemaphore(value: 0)

    init(bootstrap: [BrokerAddress], route: @escaping @Sendable (BrokerAddress) throws -> BrokerAddress) {
        (self.bootstrap, self.route) = (bootstrap, route)
    }

    /// Allows connections to the advertised addresses.
    func learn(_ brokers: [BrokerAddress]) {
        // The only broker is the one that answered, whichever address it advertises.
        state.withLock { $0.onlyBroker = brokers.count == 1 && bootstrap.count == 1 ? brokers.first : nil }
        learned.signal()
    }

    func close() { state.withLock { $0.isClosed = true } }

    /// How often the library has connected again. A broker stops counting once it has failed.
    var reconnects: Int { state.withLock { $0.attempts.values.reduce(0) { $0 + min($1 - 1, Self.attemptsMax) } } }

    /// Why the broker cannot be used. Nil while there is hope.
    func failure(of broker: BrokerAddress) -> Failure? {
        state.withLock { state in
            if let reason = state.unresolved[broker] { return Failure(code: .transport, reason: reason) }
            let last = state.failures[broker]
            if last?.code == .authentication { return last }
            guard state.attempts[broker, default: 0] > Self.attemptsMax else { return nil }
            return last ?? Failure(code: .transport, reason: "Disconnected")
        }
    }

    func install(in settings: KafkaLibrary.Handle, of library: KafkaLibrary) {
        // The library's threads use this object until the process ends.
        library.setContext(settings, Unmanaged.passRetained(self).toOpaque())
        library.setOnLog(settings) { _, _, _, _ in }
        library.setOnError(settings) { _, code, reason, context in
            Connections.from(context)?.record(KafkaCode(code), CKafka.text(reason))
        }
        library.setOnConnect(settings) { socket, address, length, name, context in
            // Each broker has its own thread. Stopping it here is the only way to end its retries.
            while Connections.from(context)?.mayConnect(to: CKafka.text(name)) != true { sleep(3600) }
            return connect(socket, address, socklen_t(length)) == 0 || errno == EINPROGRESS ? 0 : errno
        }
        library.setOnResolve(settings) { host, port, hints, result, context in
            guard let host, let port = UInt16(CKafka.text(port)) else {
                // A call without a name releases the previous result.
                if host == nil { freeaddrinfo(result?.pointee) }
                return EAI_NONAME
            }
            let broker = BrokerAddress(host: String(cString: host), port: port)
            return Connections.from(context)?.resolve(broker, hints: hints, into: result) ?? EAI_FAIL
        }
    }

    private static func from(_ context: KafkaLibrary.Context) -> Connections? {
        context.map { Unmanaged<Connections>.fromOpaque($0).takeUnretainedValue() }
    }

    private func resolve(
        _ broker: BrokerAddress, hints: UnsafePointer<addrinfo>?,
        into result: UnsafeMutablePointer<UnsafeMutablePointer<addrinfo>?>?
    ) -> Int32 {
        if !bootstrap.contains(broker) {
            learned.wait()
            learned.signal()
        }
        var (status, reason) = (EAI_FAIL, "the host name is unknown")
        do {
            let target = try route(state.withLock { $0.onlyBroker } == broker ? bootstrap[0] : broker)
            var wanted = hints?.pointee ?? addrinfo()
            // With this flag, a machine that has only loopback addresses could not resolve them.
            wanted.ai_flags &= ~AI_ADDRCONFIG
            status = getaddrinfo(target.host, "\(target.port)", &wanted, result)
        } catch { reason = HopsError(wrapping: error).message }
        state.withLock { $0.unresolved[broker] = status == 0 ? nil : reason }
        return status
    }

    private func mayConnect(to name: String) -> Bool {
        state.withLock { state in
            guard let broker = Self.address(in: name) else { return !state.isClosed }
            state.attempts[broker, default: 0] += 1
            // Each further login with a wrong password could help to lock the account.
            return !state.isClosed && state.failures[broker]?.code != .authentication
        }
    }

    /// - Parameter text: `[SCHEME://]HOST:PORT/ID: REASON (after ...)`.
    private func record(_ code: KafkaCode, _ text: String) {
        let words = text.splitBytes(at: " ")
        guard code != .allBrokersDown, let index = words.prefix(2).lastIndex(where: { Self.address(in: $0) != nil }),
            let broker = Self.address(in: words[index])
        else { return }
        let reason = words[(index + 1)...].prefix { $0 != "(after" }.joined(separator: " ")
        state.withLock { state in
            guard state.failures[broker]?.code != .authentication else { return }
            state.failures[broker] = Failure(code: code, reason: String(reason.prefix(300)))
        }
    }

    private static func address(in name: String) -> BrokerAddress? {
        let place = name.splitBytes(at: "/").dropFirst(name.containsBytes("://") ? 1 : 0).first ?? ""
        let parts = place.splitBytes(at: ":", omittingEmpty: false).dropLast(place.hasByteSuffix(":") ? 1 : 0)
        guard parts.count > 1, let port = parts.last.flatMap({ UInt16($0) }) else { return nil }
        return BrokerAddress(
            host: parts.dropLast().joined(separator: ":").filter { $0 != "[" && $0 != "]" }, port: port)
    }
}
