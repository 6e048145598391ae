// SPDX-License-Identifier: Apache-2.0
import Glibc
import Model
import Synchronization
import TestSupport
import Testing

@testable import ContainerNetwork

let loopback = IPv4Address(value: 127 << 24 | 1)

func table(_ services: BalancedService..., index: UInt64 = 1) -> BalancingTable {
    BalancingTable(index: index, services: services.sorted { $0.vip < $1.vip })
}

func published(_ host: UInt16, _ container: UInt16, _ transport: PortProtocol = .tcp) -> PublishedPort {
    PublishedPort(hostPort: host, containerPort: container, protocol: transport)
}

final class Tally: Sendable {
    let counts = Mutex((tries: 0, failures: [String](), stop: false))
}

/// How often each server answers `count` new connections.
func answers(
    _ count: Int,
    _ kind: Socket.Kind = .tcp,
    from namespace: String,
    _ address: IPv4Address,
    _ port: UInt16
) throws -> [String: Int] {
    var found: [String: Int] = [:]
    for _ in 0..<count { found[try ask(kind, from: namespace, address, port).server, default: 0] += 1 }
    return found
}

/// One after the other: they count what the process has open, and share two cores.
@Suite(.serialized, .enabled(if: TestNode.canRun, TestNode.reason)) enum RealNetwork {}

/// Waits for a condition, at most five seconds.
func eventually(_ condition: () async throws -> Bool) async throws {
    let clock = ContinuousClock(), deadline = clock.now + .seconds(5)
    while clock.now < deadline {
        if try await condition() { return }
        await Task.yield()
    }
    throw TestFailure("a condition did not come true in five seconds")
}
