// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import Discovery

/// A started server with the sample table and the given upstreams (all on one port).
func withServer(
    resolvers: String = "", limits: Upstream.Limits = Upstream.Limits(),
    _ body: (_ server: DNSServer, _ port: Int, _ configuration: TemporaryDirectory) async throws -> Void
) async throws {
    try await withTemporaryDirectory("dns") { directory in
        let path = try directory.write(resolvers, to: "resolv.conf")
        let server = DNSServer(
            upstream: Upstream(path: path, limits: limits), eventLoopGroup: MultiThreadedEventLoopGroup.singleton)
        // The kernel's free TCP port may be taken for UDP: then another one is asked for.
        try await eventually("the server listens") {
            try await server.start(address: "127.0.0.1", port: 0)
            return true
        }
        let port = try #require(server.port)
        await server.publish(sampleTable())
        do { try await body(server, port, directory) } catch {
            await server.stop()
            throw error
        }
        await server.stop()
    }
}

@Suite struct ServerTests {
    private let group = MultiThreadedEventLoopGroup.singleton

    @Test func `UDP and TCP answer on the same port`() async throws {
        try await withServer { _, port, _ in
            for overTCP in [false, true] {
                let answer = try await exchange(
                    question("web.default.hive.internal"), port: port, overTCP: overTCP, on: group)
                expectEqual(answer.addresses, ["10.211.0.1"])
                expectEqual(answer.id, 4711)
            }
            let cut = try await exchange(question("huge.default.hive.internal"), port: port, on: group)
            #expect(cut.isTruncated && !cut.answers.isEmpty)
            let whole = try await exchange(
                question("huge.default.hive.internal"), port: port, overTCP: true, on: group)
            expectEqual(whole.answers.count, 400)
        }
    }

    @Test func `a bare name means what the source address says`() async throws {
        try await withServer { server, port, _ in
            let own = try await exchange(question("db"), port: port, from: "127.0.0.20", on: group)
            expectEqual(own.addresses, ["10.211.0.2"])
            let stranger = try await exchange(question("db"), port: port, from: "127.0.0.21", on: group)
            expectEqual(stranger.rcode, DNSRcode.serverFailure)
            _ = try await exchange(question("bd"), port: port, from: "127.0.0.20", on: group)
            try await eventually("all questions are counted") { server.lookups().questions >= 3 }
            let lookups = server.lookups()
            #expect(lookups.failuresInRow >= 2 && lookups.upstreams.isEmpty)
            expectEqual(server.failedLookups.map(\.name), ["bd"])
        }
    }

    @Test func `many queries at once are all answered`() async throws {
        try await withServer { _, port, _ in
            let count = try await withThrowingTaskGroup(of: Int.self) { tasks in
                for id in 0..<100 {
                    tasks.addTask {
                        let query = try question("tasks.web.default.hive.internal", id: UInt16(id))
                        let answer = try await exchange(query, port: port, on: MultiThreadedEventLoopGroup.singleton)
                        return answer.id == UInt16(id) && answer.addresses.count == 3 ? 1 : 0
                    }
                }
                return try await tasks.reduce(0, +)
            }
            expectEqual(count, 100)
        }
    }

    @Test func `each of ten thousand names is answered with its own address`() async throws {
        try await withServer { server, port, _ in
            let vips = addresses("10.211.0.1", 10_000).map(\.description)
            let services = vips.indices.map { service("app\($0)", "web", isAppDefault: true, vip: vips[$0]) }
            await server.publish(NameTable(index: 8, services: services, clients: []))
            let wrong = try await wronglyAnswered(vips, port: port)
            #expect(wrong.isEmpty, "\(wrong.count), as \(wrong.prefix(5))")
            let beyond = try await exchange(question("app10000.default.hive.internal"), port: port, on: group)
            #expect(beyond.answers.isEmpty && beyond.hasSOA)
        }
    }

    /// Numbers of the apps whose answer is not their address. Few ask at once, so that no datagram is dropped.
    private func wronglyAnswered(_ vips: [String], port: Int) async throws -> [Int] {
        let askers = 16
        return try await withThrowingTaskGroup(of: [Int].self) { tasks in
            for first in 0..<askers {
                tasks.addTask {
                    var wrong: [Int] = []
                    for number in stride(from: first, to: vips.count, by: askers) {
                        let query = try question("app\(number).default.hive.internal", id: UInt16(number))
                        let answer = try await exchange(query, port: port, on: MultiThreadedEventLoopGroup.singleton)
                        if answer.id != query.id || answer.addresses != [vips[number]] { wrong.append(number) }
                    }
                    return wrong
                }
            }
            var all: [Int] = []
            for try await some in tasks { all += some }
            return all
        }
    }

    @Test func `a taken port is an error that names it, and the loser leaves the winner alone`() async throws {
        try await withServer { _, port, _ in
            let second = DNSServer(
                upstreamConfiguration: "/nonexistent", eventLoopGroup: MultiThreadedEventLoopGroup.singleton)
            let error = await #expect(throws: DNSServerError.self) {
                try await second.start(address: "127.0.0.1", port: port)
            }
            expectEqual(error?.reason.code, .networkFailed)
            expectEqual(error?.reason.message.contains("127.0.0.1 port \(port)"), true)
            let answer = try await exchange(question("web.default.hive.internal"), port: port, on: group)
            expectEqual(answer.addresses, ["10.211.0.1"])
        }
    }

    @Test func `a stopped server frees its port and starts again`() async throws {
        try await withServer { server, port, _ in
            await server.stop()
            expectEqual(server.port, nil)
            // Whoever asks the kernel for any port may get this one for a moment.
            try await eventually("the server listens again") {
                try await server.start(address: "127.0.0.1", port: port)
                return true
            }
            let answer = try await exchange(question("web.default.hive.internal"), port: port, on: group)
            expectEqual(answer.addresses, ["10.211.0.1"])
        }
    }
}
