// SPDX-License-Identifier: Apache-2.0
internal import Model

/// How the web proxy keeps each client's address with one replica. Pure.
enum ProxyAffinity {
    /// A replica that is gone is not tried three times before another.
    static let lines: [String] = ["    balance source", "    hash-type consistent", "    option redispatch 1"]
    /// Of servers that are alike. One of weight 1 has so few places on the ring that some get twice the clients of others.
    static let weight: Int = 32
    /// HAProxy places a server on the ring by 20 bits of its number, and 0 is none.
    private static let numbersMax: UInt32 = 0xf_ffff

    /// What the route itself says of balancing goes first.
    static func isUsed(by target: WebTarget) -> Bool { target.isBySource && target.spec.balance != .leastConnections }

    /// A number for each, no two alike. It comes from the address: counted through, all behind one that leaves would get other clients.
    static func numbers(of servers: [ProxyServer]) -> [UInt32] {
        var taken: Set<UInt32> = []
        var numbers: [UInt32] = []
        for server in servers {
            var number: UInt32 = server.address.value % numbersMax + 1
            while taken.contains(number) { number += 1 }
            taken.insert(number)
            numbers.append(number)
        }
        return numbers
    }
}
