// SPDX-License-Identifier: Apache-2.0
import Dispatch
import Expectations
import Glibc
import HTTPClient
import Model
import TestSupport
import Testing

@testable import ContainerRuntime

@Suite(.serialized, .timeLimit(.minutes(2)))
struct ProbeTests {
    /// Lines as the kernel writes them, cut after the state.
    private static let head = "  sl  local_address rem_address   st\n"

    @Test func `what the kernel lists tells who can be reached`() {
        let ports = ListeningPorts(
            tcp: Self.head + """
                   0: 0100007F:1538 00000000:0000 0A 0
                   1: 00000000:0050 00000000:0000 0A 0
                   2: 0200D20A:9C40 0100D20A:0050 01 0
                   3: 00000000000000000000000000000000:1F90 00000000000000000000000000000000:0000 0A 0
                   4: 00000000000000000000000001000000:0019 00000000000000000000000000000000:0000 0A 0
                   5: 0000000000000000FFFF00000100007F:001A 00000000000000000000000000000000:0000 0A 0
                """, udp: Self.head + "   0: 00000000:0035 00000000:0000 07 0\n")
        expectEqual(ports.reachable, [.init(80), .init(8080), .init(53, .udp)])
        expectEqual(ports.loopback, [.init(5432), .init(25), .init(26)])
        expectEqual(ports.result(for: [.init(80), .init(53, .udp)]).outcome, .passed)
        expectEqual(ports.result(for: [.init(80), .init(443)]).outcome, .partly)
        let alone = ports.result(for: [.init(5432)])
        expectEqual(alone.outcome, .failed)
        #expect(alone.detail.contains("port 5432/tcp of 127.0.0.1 only"))
    }

    /// Who publishes 80 of a program that listens at 8080 waits for nothing: the port that was meant is in the first answer.
    @Test func `where nothing listens the port is named that something listens at`() {
        let web = Self.head + "   0: 00000000:1F90 00000000:0000 0A 0\n"
        let asker = Self.head + "   0: 00000000:9C40 00000000:0000 07 0\n"
        let ports = ListeningPorts(tcp: web, udp: asker)
        expectEqual(ports.result(for: [.init(80)]).outcome, .elsewhere)
        expectEqual(
            ports.result(for: [.init(80)]).detail,
            "nothing is listening on port 80/tcp yet; the container listens on 8080/tcp")
        expectEqual(ports.result(for: [.init(53, .udp)]).detail, "nothing is listening on port 53/udp yet")
        expectEqual(ListeningPorts().result(for: [.init(80)]).detail, "nothing is listening on port 80/tcp yet")
    }

    @Test func `a list of sockets that ends with an error is not whole`() {
        func message(_ type: UInt16, _ body: [UInt8]) -> [UInt8] {
            var bytes = [UInt8](repeating: 0, count: 16) + body
            bytes.withUnsafeMutableBytes {
                $0.storeBytes(of: UInt32($0.count), as: UInt32.self)
                $0.storeBytes(of: type, toByteOffset: 4, as: UInt16.self)
            }
            return bytes
        }
        struct Answer: Equatable {
            var isWhole: Bool?
            var sockets: Int
        }
        func read(_ bytes: [UInt8]) -> Answer {
            var sockets = 0
            let isWhole = bytes.withUnsafeBytes { SocketList.read($0) { _ in sockets += 1 } }
            return Answer(isWhole: isWhole, sockets: sockets)
        }
        let socket = message(20, [UInt8](repeating: 0, count: 72))
        // -ENOENT, as of a kernel without the module for UDP.
        let error = withUnsafeBytes(of: Int32(-2)) { Array($0) }
        expectEqual(read(socket + socket), Answer(isWhole: nil, sockets: 2))
        expectEqual(read(socket + message(3, [0, 0, 0, 0])), Answer(isWhole: true, sockets: 1))
        expectEqual(read(message(3, error)), Answer(isWhole: false, sockets: 0))
        expectEqual(read(message(2, error)), Answer(isWhole: false, sockets: 0))
    }

    @Test(.enabled(if: getuid() == 0, "needs root to enter a network namespace"))
    func `the kernel's own list of sockets says the same`() async throws {
        var ends: [Int32] = []
        defer { for end in ends { close(end) } }
        func listen(_ address: String, _ kind: __socket_type) throws -> UInt16 {
            let isIPv6 = address.contains(":")
            let end = socket(isIPv6 ? AF_INET6 : AF_INET, Int32(kind.rawValue), 0)
            ends.append(end)
            var (v4, v6) = (sockaddr_in(), sockaddr_in6())
            (v4.sin_family, v6.sin6_family) = (sa_family_t(AF_INET), sa_family_t(AF_INET6))
            try #require(inet_pton(AF_INET, isIPv6 ? "0.0.0.0" : address, &v4.sin_addr) == 1)
            try #require(inet_pton(AF_INET6, isIPv6 ? address : "::", &v6.sin6_addr) == 1)
            var length = socklen_t(isIPv6 ? MemoryLayout<sockaddr_in6>.size : MemoryLayout<sockaddr_in>.size)
            var bytes = [UInt8](repeating: 0, count: Int(length))
            withUnsafeBytes(of: &v4) { if !isIPv6 { bytes = Array($0) } }
            withUnsafeBytes(of: &v6) { if isIPv6 { bytes = Array($0) } }
            let status = bytes.withUnsafeMutableBytes { pointer -> Int32 in
                let name = pointer.baseAddress!.assumingMemoryBound(to: sockaddr.self)
                return bind(end, name, length) | (kind == SOCK_STREAM ? Glibc.listen(end, 1) : 0)
                    | getsockname(end, name, &length)
            }
            try #require(status == 0, "\(address)")
            return UInt16(bytes[2]) << 8 | UInt16(bytes[3])
        }
        let open = [
            Listening.Port(try listen("0.0.0.0", SOCK_STREAM)), .init(try listen("::", SOCK_STREAM)),
            .init(try listen("0.0.0.0", SOCK_DGRAM), .udp),
        ]
        let own = [
            Listening.Port(try listen("127.0.0.2", SOCK_STREAM)), .init(try listen("::1", SOCK_STREAM)),
            .init(try listen("::ffff:127.0.0.1", SOCK_STREAM)), .init(try listen("::1", SOCK_DGRAM), .udp),
        ]
        let sockets = try await SocketList(pid: getpid())
        let ports = ListeningPorts(sockets, [.tcp, .udp], pid: getpid())
        #expect(ports.reachable.isSuperset(of: open))
        #expect(ports.loopback.isSuperset(of: own))
        #expect(ListeningPorts(sockets, [.udp], pid: getpid()).all.allSatisfy { $0.protocol == .udp })
        await #expect(throws: RuntimeError.self) { _ = try await SocketList(pid: .max) }
    }

    /// A connection as the kernel tells of it.
    private static func isOpen(
        _ state: SocketList.State = .established, repeats: UInt8 = 0, sentAgo: UInt32 = 0, receivedAgo: UInt32 = 0,
        answered: UInt64 = 0, received: UInt64 = 0
    ) -> Bool? {
        // A request that is being made has no figures.
        var bytes = [UInt8](repeating: 0, count: state == .opening ? 72 : 72 + 4 + 136)
        (bytes[1], bytes[3]) = (UInt8(state.rawValue), repeats)
        return bytes.withUnsafeMutableBytes { message in
            if state != .opening {
                message.storeBytes(of: 140, toByteOffset: 72, as: UInt16.self)
                message.storeBytes(of: 2, toByteOffset: 74, as: UInt16.self)
                message.storeBytes(of: sentAgo, toByteOffset: 76 + 44, as: UInt32.self)
                message.storeBytes(of: receivedAgo, toByteOffset: 76 + 52, as: UInt32.self)
                message.storeBytes(of: answered, toByteOffset: 76 + 120, as: UInt64.self)
                message.storeBytes(of: received, toByteOffset: 76 + 128, as: UInt64.self)
            }
            return OpenRequests.connection(UnsafeRawBufferPointer(message))?.isOpen
        }
    }

    @Test func `an answer that comes piece by piece is open until it pauses`() {
        expectEqual(Self.isOpen(sentAgo: 300, receivedAgo: 5000, answered: 900, received: 40), true)
        expectEqual(Self.isOpen(sentAgo: 2000, receivedAgo: 9000, answered: 900, received: 40), false)
        expectEqual(Self.isOpen(sentAgo: 300, receivedAgo: 320, answered: 900, received: 40), false, "it was quick")
    }

    @Test func `who has just connected is about to ask, who said nothing for a second is not`() {
        expectEqual(Self.isOpen(sentAgo: 20, receivedAgo: 20), true)
        expectEqual(Self.isOpen(sentAgo: 1000, receivedAgo: 1000), false)
        // As a mail server greets.
        expectEqual(Self.isOpen(sentAgo: 10, receivedAgo: 20, answered: 40), true)
        expectEqual(Self.isOpen(sentAgo: 10, receivedAgo: 20, answered: 40, received: 40), false)
        expectEqual(Self.isOpen(sentAgo: 20, receivedAgo: 10, answered: 40, received: 40), true)
        expectEqual(Self.isOpen(.opening), true)
        expectEqual(Self.isOpen(.opening, repeats: 2), false, "its client is gone")
    }

    @Test(.enabled(if: getuid() == 0, "needs root to enter a network namespace"))
    func `a server is not idle while a client has connected and its request is on the way`() async throws {
        let server = try HTTPTestServer { _, connection in connection.answer(200) }
        defer { server.stop() }
        let requests = OpenRequests(try await SocketList(pid: getpid()), ports: [server.port])
        var clients: [Int32] = []
        defer { for client in clients { close(client) } }
        // On a busy machine the first look may come too late for one of them.
        try await eventually("a new connection counts") {
            let client = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
            clients.append(client)
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = server.port.bigEndian
            address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
            let status = withUnsafePointer(to: &address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    connect(client, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
                }
            }
            return status == 0 && requests.connections().contains(where: \.isOpen)
        }
    }

    @Test(.enabled(if: getuid() == 0, "needs root to enter a network namespace"))
    func `a connection is idle when its server has answered, or was asked nothing`() async throws {
        let isDone = DispatchSemaphore(value: 0)
        let server = try HTTPTestServer { _, connection in
            isDone.wait()
            connection.answer(200, [:], [UInt8]("done".utf8))
        }
        defer { server.stop() }
        // So that it ends also when the test does early.
        defer { isDone.signal() }
        let requests = OpenRequests(try await SocketList(pid: getpid()), ports: [server.port])
        await expectEqual(requests.end(withinMilliseconds: 0).outcome, .passed)

        async let answer = HTTPClient().send(HTTPRequest(url: server.url))
        try await eventually("the kernel tells of the request") { requests.connections().contains(where: \.isOpen) }
        await expectEqual(requests.end(withinMilliseconds: 50).outcome, .failed)
        async let end = requests.end(withinMilliseconds: 60_000)
        isDone.signal()
        await expectEqual(end.outcome, .passed)
        try await expectEqual(answer.body, Array("done".utf8))
    }

    @Test func `a program ends with all it has started, and each is taken note of`() async throws {
        try await withTemporaryDirectory("tree") { directory in
            // As most checks are written: the shell waits for its program, to say something of its own.
            let shell = try ChildProcess(
                ["sh", "-c", "(sleep 4321; true) || exit 1"], log: directory.file("log"))
            defer { shell.signalGroup(SIGKILL) }
            try await eventually("the program runs") { ProcessTree().descendants(of: shell.pid).count == 2 }
            let started = ProcessTree().descendants(of: shell.pid)
            await ProcessTree.end(shell.pid)
            try await eventually("the shell has ended") { shell.exitStatus != nil }
            for pid in started { #expect(access("/proc/\(pid)", F_OK) != 0, "\(pid) is left") }
        }
    }

    @Test func `a service's check comes first, then the image's, then the ports of either`() throws {
        let own = HealthCheck(.tcp(port: 1)), given = HealthCheck(.tcp(port: 2))
        var service = ServiceSpec(name: "web", image: "web")
        var image = ImageConfig(exposedPorts: ["80/tcp", "53/udp", "nonsense", "0"])
        expectEqual(
            Readiness.of(service, image),
            .listening(Listening([.init(80), .init(53, .udp)], patienceMilliseconds: 60_000)))
        // Another program of the same image, a worker for one.
        service.command = ["work"]
        expectEqual(
            Readiness.of(service, image),
            .listening(Listening([.init(80), .init(53, .udp)], patienceMilliseconds: 3_000)))
        service.ports = [PortSpec(hostPort: 80, containerPort: 8080)]
        expectEqual(Readiness.of(service, image), .listening(Listening([.init(8080)])))
        image.health = given
        expectEqual(Readiness.of(service, image), .healthy(given))
        service.health = own
        expectEqual(Readiness.of(service, image), .healthy(own))
        service.health = HealthCheck(.disabled)
        expectEqual(Readiness.of(service, image), .listening(Listening([.init(8080)])))
        expectEqual(Readiness.of(ServiceSpec(name: "job", image: "job"), ImageConfig()), .running)
    }

    @Test func `an image's check is read with Docker's own times where it names none`() throws {
        func check(_ json: String) throws -> HealthCheck? {
            try ImageConfig(document: .init("{\"config\": {\"Healthcheck\": \(json)}}".utf8)).health
        }
        try expectEqual(
            check(#"{"Test": ["CMD-SHELL", "pg_isready -U postgres"], "Interval": 5000000000, "Retries": 7}"#),
            HealthCheck(
                .command(["/bin/sh", "-c", "pg_isready -U postgres"]), intervalMilliseconds: 5000,
                timeoutMilliseconds: 30_000, retries: 7, startPeriodMilliseconds: 0))
        try expectEqual(check(#"{"Test": ["CMD", "redis-cli", "ping"]}"#)?.probe, .command(["redis-cli", "ping"]))
        try expectEqual(check(#"{"Test": ["NONE"]}"#)?.probe, .disabled)
        try expectEqual(check(#"{"Test": []}"#), nil)
    }

    @Test(.enabled(if: ContainerdHost.isUsable, ContainerdHost.reason))
    func `a container is asked from inside and outside, and the next one has its files`() async throws {
        try await ContainerdFixture.run { fixture in
            var spec = fixture.spec(
                "asked",
                ["/bin/sh", "-c", "echo $$ >>/tmp/runs; sleep 0.3; exec /bin/busybox httpd -f -p 8080"],
                change: { service in
                    service.ports = [PortSpec(hostPort: nil, containerPort: 8080)]
                    service.environment = ["WORD": "well"]
                })
            let started = try await fixture.runtime.start(spec)
            expectEqual(started.readiness, .listening(Listening([.init(8080)])))
            func ask(_ question: ProbeRequest.Question, _ timeout: Int64 = 10_000) async throws -> ProbeResult {
                try await fixture.runtime.probe(
                    ProbeRequest(
                        container: spec.id, pid: started.pid, address: IPv4Address(value: 0x7F00_0001),
                        question: question, timeoutMilliseconds: timeout))
            }
            try await expectEqual(ask(.listening([.init(81)]), 50).outcome, .failed)
            try await expectEqual(ask(.listening([.init(8080)])).outcome, .passed)
            func run(_ line: String, _ timeout: Int64 = 10_000) async throws -> ProbeResult {
                try await ask(.check(.command(["/bin/sh", "-c", line])), timeout)
            }
            try await expectEqual(run("echo $WORD; exit 0"), ProbeResult(.passed, "well"))
            try await expectEqual(run("echo not yet >&2; exit 3"), ProbeResult(.failed, "exit code 3: not yet"))
            try await expectEqual(run("echo; while :; do echo much; done", 500).outcome, .failed)
            try await expectEqual(ask(.check(.command(["/nothing"]))).outcome, .failed)
            try await expectEqual(fixture.state(spec.id), .running(pid: started.pid))
            // Nothing of a check that was cut short is left.
            try await expectEqual(run("/bin/busybox ps | grep -c '[m]uch' || true"), ProbeResult(.passed, "0"))
            try await expectEqual(run("/bin/busybox sleep 4321 || exit 1", 500).outcome, .failed)
            try await expectEqual(run("/bin/busybox ps | grep -c '[s]leep 4321' || true"), ProbeResult(.passed, "0"))

            try await fixture.runtime.remove(spec.id)
            spec.attempt = 1
            spec.id = ContainerID(task: spec.task, attempt: 1)
            spec.service.command = ["/bin/sh", "-c", "cat /tmp/runs | /bin/busybox wc -l; echo END"]
            try await expectEqual(fixture.output(of: spec), "1\nEND\n")
            try await expectEqual(fixture.runtime.tasksWithFiles(), [spec.task])
            try await fixture.runtime.removeFiles(task: spec.task)
            #expect(try await fixture.runtime.tasksWithFiles().isEmpty)
        }
    }
}
