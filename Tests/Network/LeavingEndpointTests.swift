// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerNetwork

extension RealNetwork {
    @Suite struct `Connections of an endpoint that leaves` {
        @Test func `an endpoint that leaves keeps its TCP connections until it is detached, not its UDP flows`()
            async throws
        {
            try await TestNode.with { node, networking in
                let client = try await node.attach(networking, "client", 9)
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                var servers: [EchoServer] = []
                for (name, container) in [("a", a), ("b", b)] {
                    for kind in [Socket.Kind.tcp, .udp] {
                        servers.append(try EchoServer(name, kind, in: container.namespace, 80))
                    }
                }
                let ports = [published(8080, 80), published(8080, 80, .udp)]
                func program(_ endpoints: [IPv4Address], _ index: UInt64) async throws {
                    let service = BalancedService(vip: node.vip(2), endpoints: endpoints, ports: ports)
                    try await expectEqual(networking.program(table(service, index: index)), [])
                    // Flows are cut before the next call is served.
                    _ = try await networking.addresses()
                }
                try await program([a.address], 1)
                let goals: [(String, IPv4Address, UInt16)] = [
                    (client.namespace, node.vip(2), 80), (node.outside, TestNode.nodeAddress, 8080),
                    (node.inside, loopback, 8080),
                ]
                func open(_ kind: Socket.Kind) throws -> [Socket] {
                    try goals.map { namespace, address, port in
                        let socket = try Socket(kind, in: namespace)
                        try socket.connect(address, port)
                        return socket
                    }
                }
                let (streams, datagrams) = (try open(.tcp), try open(.udp))
                for socket in streams + datagrams { try expectEqual(socket.exchange("1").server, "a") }

                try await program([b.address], 2)
                for socket in streams { try expectEqual(socket.exchange("2").server, "a") }
                for socket in datagrams { try expectEqual(socket.exchange("2").server, "b") }
                for (namespace, address, port) in goals {
                    try expectEqual(answers(4, from: namespace, address, port), ["b": 4])
                }

                #expect(try node.flows(a.address) > 0)
                try await networking.detach(task: a.task)
                try expectEqual(node.flows(a.address), 0)
                for socket in streams { #expect(throws: (any Error).self) { try socket.exchange("3") } }
                withExtendedLifetime(servers) {}
            }
        }

        @Test func `whom an endpoint has not answered when it leaves is answered by another`() async throws {
            try await TestNode.with { node, networking in
                let client = try await node.attach(networking, "client", 9)
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                func program(_ endpoint: Container, _ index: UInt64) async throws {
                    let service = BalancedService(vip: node.vip(2), endpoints: [endpoint.address], ports: [])
                    try await expectEqual(networking.program(table(service, index: index)), [])
                }
                let full = try Socket(.tcp, in: a.namespace)
                try full.bind(IPv4Address(value: 0), 80)
                // One connection waits to be taken, and the kernel says nothing to more.
                listen(full.raw, 0)
                let server = try EchoServer("b", in: b.namespace, 80)
                try await program(a, 1)
                let (taken, waiting) = (
                    try Socket(.tcp, in: client.namespace), try Socket(.tcp, in: client.namespace)
                )
                try taken.connect(node.vip(2), 80)
                let flags = fcntl(waiting.raw, F_GETFL)
                _ = fcntl(waiting.raw, F_SETFL, flags | O_NONBLOCK)
                #expect(throws: NetworkError.self) { try waiting.connect(node.vip(2), 80) }
                try await program(b, 2)
                // The client's kernel asks again after a second.
                try await eventually("it is connected") {
                    var entry = pollfd(fd: waiting.raw, events: Int16(POLLOUT), revents: 0)
                    return poll(&entry, 1, 0) == 1
                }
                _ = fcntl(waiting.raw, F_SETFL, flags)
                try expectEqual(waiting.exchange("hello").server, "b")
                withExtendedLifetime(server) {}
            }
        }

        @Test func `whom an endpoint answers at the last moment gets the whole answer`() async throws {
            try await TestNode.with { node, networking in
                let a = try await node.attach(networking, "a", 5)
                let ports = [published(8080, 80)]
                let service = BalancedService(vip: node.vip(2), endpoints: [a.address], ports: ports)
                try await expectEqual(networking.program(table(service)), [])
                let server = try Socket(.tcp, in: a.namespace)
                try server.bind(IPv4Address(value: 0), 80)
                listen(server.raw, 0)
                let (taken, waiting) = (try Socket(.tcp, in: node.inside), try Socket(.tcp, in: node.inside))
                try taken.connect(loopback, 8080)
                let flags = fcntl(waiting.raw, F_GETFL)
                _ = fcntl(waiting.raw, F_SETFL, flags | O_NONBLOCK)
                #expect(throws: NetworkError.self) { try waiting.connect(loopback, 8080) }
                let forgotten = try NetworkNamespace.run(in: node.inside) { () throws(NetworkError) in
                    try FlowTable().delete(.unanswered(HostPort.tcpNumber)) { flow in
                        // Room for one more, whose kernel asks again after a second.
                        guard flow.answering == a.address, (try? server.accepted()) != nil else { return false }
                        var entry = pollfd(fd: waiting.raw, events: Int16(POLLOUT), revents: 0)
                        return poll(&entry, 1, 20_000) == 1
                    }
                }
                expectEqual(forgotten, 0)
                _ = fcntl(waiting.raw, F_SETFL, flags)
                try server.accepted().send("late")
                try expectEqual(waiting.receive(), "late")
            }
        }

        /// A client's kernel takes a port again once the other side has closed: the flow has the same name then, and even the same
        /// number.
        @Test func `a connection that takes the port of one that is being forgotten goes on`() async throws {
            try await TestNode.with { node, networking in
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                func program(_ endpoint: Container, _ index: UInt64) async throws {
                    let service = BalancedService(
                        vip: node.vip(2), endpoints: [endpoint.address], ports: [published(8080, 80)])
                    try await expectEqual(networking.program(table(service, index: index)), [])
                }
                let servers = try [a, b].map { container in
                    let server = try Socket(.tcp, in: container.namespace)
                    try server.bind(IPv4Address(value: 0), 80)
                    listen(server.raw, 4)
                    return server
                }
                try await program(a, 1)
                do {
                    let old = try Socket(.tcp, in: node.inside)
                    try old.bind(loopback, 40_000)
                    try old.connect(loopback, 8080)
                    shutdown(try servers[0].accepted().raw, Int32(SHUT_RDWR))
                    #expect(try old.receive().isEmpty)
                }
                try await program(b, 2)
                let next = try Socket(.tcp, in: node.inside)
                try next.bind(loopback, 40_000)
                let isOpen = try NetworkNamespace.run(in: node.inside) { () throws(NetworkError) in
                    var isOpen = false
                    try FlowTable().delete(.answeredBy(a.address)) { flow in
                        guard flow.answering == a.address else { return false }
                        if !isOpen { isOpen = (try? next.connect(loopback, 8080)) != nil }
                        return true
                    }
                    return isOpen
                }
                #expect(isOpen)
                try servers[1].accepted().send("still here")
                try expectEqual(next.receive(), "still here")
            }
        }

        @Test func `who connects to a container that has just ended is answered by another`() async throws {
            try await TestNode.with { node, networking in
                let client = try await node.attach(networking, "client", 9)
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                func program(_ endpoints: [Container], _ index: UInt64) async throws {
                    let service = BalancedService(vip: node.vip(2), endpoints: endpoints.map(\.address), ports: [])
                    try await expectEqual(networking.program(table(service, index: index)), [])
                }
                func silent() throws -> Bool {
                    try NetworkNamespace.run(in: node.inside) { () throws(NetworkError) in
                        try RuleContext().list(Ruleset.table)?.contains("expires") == true
                    }
                }
                // Nobody listens in the other one.
                let server = try EchoServer("b", in: b.namespace, 80)
                try await program([a, b], 1)
                try await networking.silence(task: a.task)
                #expect(try silent())
                async let answers = NetworkThread.runAside {
                    (0..<2).map { _ in (try? ask(from: client.namespace, node.vip(2), 80))?.server }
                }
                try await program([b], 2)
                try await expectEqual(answers, ["b", "b"])
                // In service again.
                try await program([a, b], 3)
                #expect(try !silent())
                withExtendedLifetime(server) {}
            }
        }

        /// Nobody knows yet that its process has died: its kernel refuses who connects.
        @Test func `who is refused by a container that has just died is answered by another`() async throws {
            try await TestNode.with { node, networking in
                let client = try await node.attach(networking, "client", 9)
                let (a, b) = (try await node.attach(networking, "a", 5), try await node.attach(networking, "b", 6))
                func program(_ endpoints: [Container], _ index: UInt64) async throws {
                    let service = BalancedService(
                        vip: node.vip(2), endpoints: endpoints.map(\.address), ports: [published(8080, 80)])
                    try await expectEqual(networking.program(table(service, index: index)), [])
                }
                let server = try EchoServer("b", in: b.namespace, 80)
                try await program([a, b], 1)
                async let near = NetworkThread.runAside {
                    (0..<2).map { _ in (try? ask(from: client.namespace, node.vip(2), 80))?.server }
                }
                async let fromNode = NetworkThread.runAside {
                    (0..<2).map { _ in (try? ask(from: node.inside, loopback, 8080))?.server }
                }
                // As soon as both have met the one that is dead.
                try await eventually("somebody was refused") {
                    try NetworkNamespace.run(in: node.inside) { () throws(NetworkError) in
                        try RuleContext().list(Ruleset.table)?.contains("expires") == true
                    }
                }
                try await program([b], 2)
                try await expectEqual(near, ["b", "b"])
                try await expectEqual(fromNode, ["b", "b"])
                // A port where nothing listens is no riddle for long.
                for _ in 0..<3 {
                    #expect(throws: (any Error).self) { try ask(from: client.namespace, node.vip(2), 81) }
                }
                try await eventually("its node knows who refuses, also without a service") {
                    _ = try? ask(from: client.namespace, a.address, 80)
                    return await networking.refusing().contains(a.address)
                }
                #expect(await !networking.refusing().contains(client.address))
                withExtendedLifetime(server) {}
            }
        }
    }
}
