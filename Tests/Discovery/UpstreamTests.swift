// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import Discovery

@Suite struct UpstreamTests {
    private let group = MultiThreadedEventLoopGroup.singleton
    private static let resolvers = "search lan\nnameserver 169.254.20.10\nnameserver 127.0.0.1\n"

    /// For tests of what is asked: nobody is asked twice because the machine is busy.
    private static var patient: Upstream.Limits {
        var limits = Upstream.Limits()
        limits.patience = .seconds(60)
        limits.silence = .seconds(60)
        limits.deadline = .seconds(60)
        return limits
    }

    private func withUpstream(
        _ limits: Upstream.Limits = Self.patient, resolvers: String = Self.resolvers,
        answer: @escaping @Sendable (DNSMessage, Bool) -> DNSMessage?,
        _ body: (_ port: Int, _ upstream: FakeUpstream, _ directory: TemporaryDirectory) async throws -> Void
    ) async throws {
        let upstream = try await FakeUpstream.start(group, answer)
        var limits = limits
        limits.port = upstream.port
        do {
            try await withServer(resolvers: resolvers, limits: limits) { _, port, directory in
                try await body(port, upstream, directory)
            }
        } catch {
            await upstream.stop()
            throw error
        }
        await upstream.stop()
    }

    @Test func `a foreign name is asked upstream once and then remembered`() async throws {
        try await withUpstream(answer: { query, _ in query.reply([0x0102_0304]) }) { port, upstream, _ in
            let first = try await exchange(question("Example.com", id: 1), port: port, on: group)
            expectEqual(first.addresses, ["1.2.3.4"])
            expectEqual(first.id, 1)
            let second = try await exchange(question("exAMPLE.com", id: 2), port: port, on: group)
            expectEqual(second.addresses, ["1.2.3.4"])
            expectEqual(second.id, 2)
            expectEqual(second.questions.first?.name.description, "exAMPLE.com.")
            expectEqual(upstream.questions.count, 1)
        }
    }

    @Test func `a container with servers of its own has their answers, and nobody else has`() async throws {
        let host = try await FakeUpstream.start(group) { query, _ in query.reply([1]) }
        let own = try await FakeUpstream.start(group, host: "127.0.0.2", port: host.port) { query, _ in query.reply([2])
        }
        var limits = Self.patient
        limits.port = host.port
        try await withServer(resolvers: Self.resolvers, limits: limits) { server, port, _ in
            var table = sampleTable()
            table.clients[3].servers = OwnNameServers(overUDP: [.v4(address("127.0.0.2"))], overTCP: [])
            await server.publish(table)
            for _ in 0..<2 {
                let usual = try await exchange(question("example.com"), port: port, on: group)
                let other = try await exchange(question("example.com"), port: port, from: "127.0.0.20", on: group)
                expectEqual(usual.addresses, ["0.0.0.1"])
                expectEqual(other.addresses, ["0.0.0.2"])
            }
            let service = try await exchange(question("db"), port: port, from: "127.0.0.20", on: group)
            expectEqual(service.addresses, ["10.211.0.2"])
            expectEqual(host.questions.count, 1)
            expectEqual(own.questions.count, 1)
        }
        await own.stop()
        await host.stop()
    }

    @Test func `a question that comes back while it is on its way is not sent again`() async throws {
        let shared = SharedQuestions(), loop = group.next()
        let key = SharedQuestions.Key(
            question: AnswerCache.Key(question: [1], checkingDisabled: false), flags: 0, overTCP: false, limit: 512)
        let promise = loop.makePromise(of: [UInt8]?.self)
        let first = shared.answer(key, for: "default", on: loop) { promise.futureResult }
        let second = shared.answer(key, for: "default", on: loop) { loop.makeSucceededFuture([2]) }
        promise.succeed([1])
        try await expectEqual(first.get(), [1])
        try await expectEqual(second.get(), [1])
    }

    @Test func `names of the zone and known bare names never leave`() async throws {
        try await withUpstream(answer: { query, _ in query.reply([1]) }) { port, upstream, _ in
            _ = try await exchange(question("nope.hive.internal"), port: port, on: group)
            _ = try await exchange(question("db"), port: port, from: "127.0.0.20", on: group)
            #expect(upstream.questions.isEmpty)
            _ = try await exchange(question("other"), port: port, from: "127.0.0.20", on: group)
            expectEqual(upstream.questions.count, 1)
        }
    }

    @Test func `a cut answer is passed on and TCP gets the whole`() async throws {
        try await withUpstream(answer: { query, overTCP in
            overTCP ? query.reply(Array(1...100)) : query.reply([1], flags: DNSFlags.truncated)
        }) { port, upstream, _ in
            let cut = try await exchange(question("big.example"), port: port, on: group)
            #expect(cut.isTruncated)
            expectEqual(cut.answers.count, 1)
            let whole = try await exchange(question("big.example"), port: port, overTCP: true, on: group)
            expectEqual(whole.answers.count, 100)
            let again = try await exchange(question("big.example"), port: port, on: group)
            #expect(again.isTruncated)
        }
    }

    @Test func `EDNS is asked for only when the client has it`() async throws {
        try await withUpstream(answer: { query, _ in query.reply(ttl: 0, [1]) }) { port, upstream, _ in
            _ = try await exchange(question("a.example"), port: port, on: group)
            let answer = try await exchange(question("a.example", payload: 4096), port: port, on: group)
            #expect(answer.isEDNS)
            expectEqual(upstream.questions.map(\.isEDNS), [false, true])
            expectEqual(upstream.questions.last?.additionals.first?.dnsClass, Responder.ednsPayload)
        }
    }

    @Test func `an answer with the wrong id or question is not believed`() async throws {
        var limits = Upstream.Limits()
        limits.deadline = .milliseconds(300)
        try await withUpstream(
            limits,
            answer: { query, _ in
                var reply = query.reply([1])
                if query.questions[0].type == DNSType.a { reply.id ^= 1 } else { reply.questions[0].type = DNSType.a }
                return reply
            }
        ) { port, _, _ in
            for type in [DNSType.a, DNSType.aaaa] {
                let answer = try await exchange(question("a.example", type), port: port, on: group)
                expectEqual(answer.rcode, DNSRcode.serverFailure)
                #expect(answer.answers.isEmpty)
            }
        }
    }

    @Test func `a silent upstream is asked twice and then given up`() async throws {
        var limits = Upstream.Limits()
        limits.patience = .milliseconds(100)
        limits.deadline = .seconds(2)
        try await withUpstream(limits, answer: { _, _ in nil }) { port, upstream, _ in
            let start = ContinuousClock.now
            let answer = try await exchange(question("a.example"), port: port, on: group)
            expectEqual(answer.rcode, DNSRcode.serverFailure)
            #expect(ContinuousClock.now - start >= .seconds(2))
            #expect(ContinuousClock.now - start < .seconds(10))
            expectEqual(upstream.questions.count, 2)
        }
    }

    @Test func `a silent server is waited for once, and asked again beside the others`() async throws {
        // Other tests use ports of 127.0.0.1, so the kernel must choose the port there.
        let living = try await FakeUpstream.start(group) { query, _ in query.reply(ttl: 0, [7]) }
        let silent: FakeUpstream
        do {
            silent = try await FakeUpstream.start(group, host: "127.0.0.98", port: living.port) { _, _ in nil }
        } catch {
            await living.stop()
            throw error
        }
        var limits = Upstream.Limits()
        limits.port = silent.port
        limits.patience = .milliseconds(50)
        limits.silence = .milliseconds(50)
        limits.probeInterval = .seconds(60)
        let resolvers = "nameserver 127.0.0.98\nnameserver 127.0.0.1\n"
        do {
            try await withServer(resolvers: resolvers, limits: limits) { _, port, _ in
                // The first waits; from when the silence is known on, none does.
                try await eventually("the silent one is left out") {
                    let before = silent.questions.count
                    let answer = try await exchange(question("a.example"), port: port, on: group)
                    expectEqual(answer.addresses, ["0.0.0.7"])
                    return silent.questions.count == before
                }
            }
        } catch {
            await silent.stop()
            await living.stop()
            throw error
        }
        await silent.stop()
        await living.stop()
    }

    @Test func `more than the bound at once fails without waiting`() async throws {
        var limits = Upstream.Limits()
        limits.deadline = .seconds(60)
        limits.outstandingMax = 3
        let upstream = try await FakeUpstream.start(group) { _, _ in nil }
        limits.port = upstream.port
        let limited = limits
        try await withTemporaryDirectory("dns") { directory in
            let forwarder = Upstream(path: try directory.write(Self.resolvers, to: "resolv.conf"), limits: limited)
            try await forwarder.open(own: "127.0.0.1")
            let request = Upstream.Request(
                question: Array(try question("a.example").encoded.dropFirst(12)), flags: 0, edns: nil, overTCP: false,
                limit: 512)
            let loop = group.next()
            for _ in 0..<3 { _ = forwarder.ask(request, on: loop) }
            expectEqual(forwarder.outstanding, 3)
            let refused = try await forwarder.ask(request, on: loop).get()
            expectEqual(refused, nil)
            expectEqual(forwarder.outstanding, 3)
        }
        await upstream.stop()
    }

    @Test func `every server is asked until one has an answer`() async throws {
        // Nothing listens on the first four.
        let resolvers = (96...99).map { "nameserver 127.0.0.\($0)\n" }.joined() + "nameserver 127.0.0.1\n"
        try await withUpstream(resolvers: resolvers, answer: { query, _ in query.reply([9]) }) { port, _, _ in
            let answer = try await exchange(question("a.example"), port: port, on: group)
            expectEqual(answer.addresses, ["0.0.0.9"])
        }
    }

    @Test func `without an upstream a foreign name fails at once`() async throws {
        try await withServer(resolvers: "# none\n") { _, port, _ in
            let answer = try await exchange(question("a.example"), port: port, on: group)
            expectEqual(answer.rcode, DNSRcode.serverFailure)
        }
    }

    @Test func `a changed configuration is read again`() async throws {
        var limits = Upstream.Limits()
        limits.checkInterval = .milliseconds(20)
        try await withUpstream(limits, resolvers: "", answer: { query, _ in query.reply([5]) }) { port, _, directory in
            let before = try await exchange(question("a.example"), port: port, on: group)
            expectEqual(before.rcode, DNSRcode.serverFailure)
            _ = try directory.write(Self.resolvers, to: "resolv.conf")
            try await eventually("the new server is asked") {
                try await exchange(question("a.example"), port: port, on: group).addresses == ["0.0.0.5"]
            }
        }
    }

    @Test func `a question after the interval is the first that knows a change`() async throws {
        var limits = Upstream.Limits()
        limits.checkInterval = .zero
        try await withUpstream(limits, resolvers: "", answer: { query, _ in query.reply([5]) }) { port, _, directory in
            _ = try await exchange(question("a.example"), port: port, on: group)
            // As NetworkManager and systemd-resolved do it: another file in its place, or a link.
            _ = try directory.write(Self.resolvers, to: "other.conf")
            try FileManager.default.removeItem(atPath: directory.file("resolv.conf"))
            try FileManager.default.createSymbolicLink(
                atPath: directory.file("resolv.conf"), withDestinationPath: "other.conf")
            let answer = try await exchange(question("a.example"), port: port, on: group)
            expectEqual(answer.addresses, ["0.0.0.5"])
        }
    }
}
