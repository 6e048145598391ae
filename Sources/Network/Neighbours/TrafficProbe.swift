// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model

/// Sends real packets the ways a node's containers need, from their own namespaces.
struct TrafficProbe: Sendable {
    struct Container: Sendable {
        var name: LinkName
        var address: IPv4Address
        /// Of its namespace.
        var path: String
    }

    /// At most two are needed.
    var containers: [Container]
    /// Of the default route.
    var gateway: IPv4Address?
    /// Whether the node itself gets an answer from there; a gateway may be silent.
    var gatewayAnswers = false

    /// Nobody listens there as a rule; a refusal is an answer as well.
    static let port: UInt16 = 9
    private static let tries = 3

    /// Blocks for `limit` for each way that does not work.
    func run(within limit: Duration) -> TrafficTrial {
        var trial = TrafficTrial()
        guard let first = containers.first else { return trial }
        func attempt(_ what: String, _ works: Bool) {
            trial.tried.append(what)
            guard !works else { return }
            trial.failed.append(
                Reason(
                    .networkFailed, "\(what): test packets from task \(first.name.task) got no response",
                    hint: "check the node's conditions; if they show no cause, run `nft list ruleset` and `ip "
                        + "route`"))
        }
        attempt("DNS lookups from containers", Self.asksNames(from: first.path, within: limit))
        if let second = containers.dropFirst().first {
            attempt("traffic between containers", Self.reaches(second.address, from: first.path, within: limit))
        }
        if let gateway, gatewayAnswers {
            attempt("outbound traffic from containers", Self.reaches(gateway, from: first.path, within: limit))
        }
        return trial
    }

    /// - Parameter path: nil for the namespace of the calling thread.
    static func reaches(_ address: IPv4Address, from path: String?, within limit: Duration) -> Bool {
        guard let socket = open(SOCK_STREAM, in: path) else { return false }
        if connect(socket, address, port) == 0 || errno == ECONNREFUSED { return true }
        guard errno == EINPROGRESS, wait(socket, POLLOUT, limit) else { return false }
        var (failure, size) = (Int32(0), socklen_t(4))
        getsockopt(socket.raw, SOL_SOCKET, SO_ERROR, &failure, &size)
        return failure == 0 || failure == ECONNREFUSED
    }

    private static func asksNames(from path: String, within limit: Duration) -> Bool {
        guard let socket = open(SOCK_DGRAM, in: path), connect(socket, AddressRanges.nameServer, 53) == 0 else {
            return false
        }
        // RFC 1035: one question, the addresses of `hive.internal`.
        let question: [UInt8] =
            [0x68, 0x6d, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 4] + Array("hive".utf8) + [8] + Array("internal".utf8)
            + [0, 0, 1, 0, 1]
        for _ in 0..<tries {
            _ = send(socket.raw, question, question.count, Int32(MSG_NOSIGNAL))
            if wait(socket, POLLIN, limit / tries) {
                var answer = [UInt8](repeating: 0, count: 512)
                if recv(socket.raw, &answer, answer.count, 0) > 0 { return true }
            }
        }
        return false
    }

    private static func open(_ kind: __socket_type, in path: String?) -> Descriptor? {
        let kind = Int32(kind.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue)
        let made = { @Sendable () throws(NetworkError) -> Int32 in socket(AF_INET, kind, 0) }
        guard let raw = try? path.map({ try NetworkNamespace.run(in: $0, made) }) ?? made(), raw >= 0 else {
            return nil
        }
        return Descriptor(raw: raw)
    }

    private static func connect(_ socket: borrowing Descriptor, _ address: IPv4Address, _ port: UInt16) -> Int32 {
        let raw = socket.raw
        return withSocketAddress(address, port: port) { Glibc.connect(raw, $0, $1) }
    }

    private static func wait(_ socket: borrowing Descriptor, _ event: Int32, _ limit: Duration) -> Bool {
        var waiting = pollfd(fd: socket.raw, events: Int16(event), revents: 0)
        return poll(&waiting, 1, Int32(limit / .milliseconds(1))) > 0
    }
}
