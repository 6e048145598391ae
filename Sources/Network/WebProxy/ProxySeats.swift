// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Servers of a route that are given to replicas while the proxy runs: a process that begins anew would not know who has how many
/// connections. Pure.
enum ProxySeats {
    /// Their number is a multiple of this, and another number is another configuration.
    private static let step = 16

    /// Cookies, weights and the waiting for a sleeper stand in the configuration, and change with the replicas.
    static func areUsed(by target: WebTarget) -> Bool {
        target.spec.balance == .leastConnections && target.spec.sticky != true && target.shares.isEmpty
            && !target.maySleep && target.spec.circuitBreaker == nil
    }

    /// - Parameter isEmpty: nobody has one, whoever answers now.
    static func all(of target: WebTarget, isEmpty: Bool) -> [ProxyServer] {
        (0..<(target.servers.count / step + 1) * step).map { index in
            let isFree = isEmpty || index >= target.servers.count
            return ProxyServer(
                name: "s\(index + 1)", address: isFree ? ProxyServer.nobody.address : target.servers[index],
                port: target.port, isFree: isFree)
        }
    }

    static func question(_ target: WebTarget) -> String {
        "show servers state \(ProxyConfiguration.backend(target.address))"
    }

    /// What makes the seats those of `target`. Who stays keeps his, and who comes is there before anybody goes.
    /// - Parameter answer: to `question`, with lines like `3 route_1 1 s1 10.210.0.5 2 0 …`.
    /// - Returns: none when they are; nil when the answer has too few.
    static func commands(for target: WebTarget, _ answer: String) -> [String]? {
        let backend = ProxyConfiguration.backend(target.address)
        var seats: [ProxyServer] = []
        for line in answer.split(separator: "\n") {
            let words = line.split(separator: " ")
            guard words.count > 6, words[1] == backend, let address = IPv4Address(words[4]), let flags = Int(words[6])
            else { continue }
            // The lowest bit says that it was taken out of service.
            seats.append(
                ProxyServer(name: String(words[3]), address: address, port: target.port, isFree: flags & 1 == 1))
        }
        let taken = seats.filter { !$0.isFree }
        let (seated, wanted) = (Set(taken.map(\.address)), Set(target.servers))
        let leaving = taken.filter { !wanted.contains($0.address) }
        let coming = target.servers.filter { !seated.contains($0) }
        // In turn: one that was just left still counts the connections of who had it.
        let next = seats.lastIndex { !$0.isFree }.map { $0 + 1 } ?? 0
        var open: [ProxyServer] = Array(seats[next...])
        open += seats[..<next].filter(\.isFree)
        open += leaving
        guard !seats.isEmpty, coming.count <= open.count else { return nil }
        var commands: [String] = []
        for (address, seat) in zip(coming, open) {
            let server = "set server \(backend)/\(seat.name)"
            commands.append("\(server) addr \(address); \(server) state ready")
        }
        for seat in open.dropFirst(coming.count) where !seat.isFree {
            commands.append("set server \(backend)/\(seat.name) state maint")
        }
        return commands
    }
}
