// SPDX-License-Identifier: Apache-2.0
import ContainerdAPI
import Expectations
import FoundationEssentials
import GRPCCore
import Glibc
import Model
import Programs
import SwiftProtobuf
import Synchronization
import TestSupport
import Testing

@testable import ContainerRuntime

@Suite(.serialized, .enabled(if: ContainerdHost.isUsable, ContainerdHost.reason), .timeLimit(.minutes(5)))
struct ContainerdTests {
    @Test
    func `four hundred calls in a row and 120 streams do not end or block the connection`() async throws {
        try await ContainerdFixture.run { fixture in
            let client = fixture.runtime.client
            for _ in 0..<400 { _ = try await client.call(VersionRPC.version, .init()) }

            // 120 subscriptions at once: 64 stand (one is the runtime's own), the others are refused in time.
            let outcome = try await withThrowingTaskGroup(of: Bool.self) { group in
                for _ in 0..<120 {
                    group.addTask {
                        do {
                            var request = Containerd_Services_Events_V1_SubscribeRequest()
                            request.filters = ["topic==\"/nothing\""]
                            return try await client.stream(EventsRPC.subscribe, request, waitingAtMost: .seconds(1)) {
                                response in
                                for try await _ in response.messages {}
                                return true
                            }
                        } catch let error as ContainerRuntime.RuntimeError {
                            return error.reason.code != .runtimeUnavailable
                        }
                    }
                }
                var refused = 0
                while refused < 57, let stood = try await group.next() { refused += stood ? 0 : 1 }
                // Calls go on meanwhile.
                _ = try await client.call(VersionRPC.version, .init())
                group.cancelAll()
                return refused
            }
            expectEqual(outcome, 57)
            _ = try await client.stream(SnapshotsRPC.list, .init()) { _ in true }
        }
    }

    @Test
    func `what a container uses is measured, and its processes are listed without its help`() async throws {
        try await ContainerdFixture.run { fixture in
            let runtime = fixture.runtime
            try await RuntimeConformance(
                runtime: runtime, image: fixture.image.reference, missingImage: "",
                foreverCommand: ["/bin/sleep", "1000"],
                exitThreeCommand: [], missingCommand: [], prefix: "use"
            ).checkUsage()
            let spec = fixture.spec(
                "busy",
                ["/bin/sh", "-c", "dd if=/dev/zero of=/data/file bs=1k count=300; sleep 1000 & while :; do :; done"]
            ) {
                $0.resources.memoryBytes = 64 << 20
                $0.user = "web"
            }
            _ = try await runtime.start(spec)
            try await ContainerdFixture.wait { try await runtime.processes(of: spec.task).count >= 2 }
            let use = try #require(try await runtime.usage(of: [spec.task], over: .milliseconds(500)).first)
            // One core at most; how much of it others leave is not known.
            #expect(use.cpuPercent > 1 && use.cpuPercent < 110, "\(use)")
            #expect(use.memoryLimitBytes == 64 << 20 && use.memoryPeakBytes ?? 0 >= use.memoryBytes, "\(use)")
            let processes = try await runtime.processes(of: spec.task)
            let shell = try #require(processes.first { $0.containerPid == 1 })
            #expect(shell.user == "web" && shell.command.hasPrefix("/bin/sh -c dd if=/dev/zero"), "\(shell)")
            #expect(abs(shell.startedAt - ContainerdRuntime.now()) < 60_000 && shell.memoryBytes > 0, "\(shell)")
            let disk = try #require(try await runtime.disk().first { $0.task == spec.task })
            #expect(disk.fileBytes >= 300 << 10, "\(disk)")
            try await runtime.remove(spec.id)
            try await runtime.removeFiles(task: spec.task)
        }
    }

    @Test
    func `a container starts, writes a log, ends with its code, and is removed without a trace`() async throws {
        try await ContainerdFixture.run { fixture in
            let events = fixture.runtime.events()
            let spec = fixture.spec("exits", ["/bin/sh", "-c", "echo hello; exit 7"])
            let started = try await fixture.runtime.start(spec)
            #expect(started.pid > 0)
            var seen: Model.ExitStatus?
            for await event in events {
                if case .exited(let id, let status) = event, id == spec.id {
                    seen = status
                    break
                }
            }
            expectEqual(seen?.code, 7)
            expectEqual(seen?.outOfMemory, false)
            try await expectEqual(fixture.exit(of: spec.id).code, 7)
            try await fixture.runtime.remove(spec.id)
            try await fixture.runtime.remove(spec.id)
            #expect(try await fixture.runtime.containers().isEmpty)
            #expect(access("\(fixture.directory)/tasks/exits.0", F_OK) != 0)
            try await expectEqual(
                fixture.output(of: fixture.spec("again", ["/bin/sh", "-c", "echo hello; echo END"])),
                "hello\nEND\n")
        }
    }

    @Test
    func `inside, environment, files, user, limits and mounts are as asked`() async throws {
        try await ContainerdFixture.run { fixture in
            let volume = "\(fixture.directory)/volume"
            mkdir(volume, 0o755)
            let script = """
                id -u; id -g; id -G; pwd; echo $IMAGE $OWN $HOSTNAME; hostname; cat /etc/resolv.conf /etc/hosts
                cat /data/file /data/sub/file /data/link; stat -c '%u %a' /data
                grep -E 'Seccomp:|NoNewPrivs|CapEff' /proc/self/status
                echo no > /file || echo readonly; mkdir /sys/x || echo sys; cat /proc/kcore | wc -c; echo END
                """
            let spec = fixture.spec(
                "inside", ["/bin/sh", "-c", script],
                change: { service in
                    service.user = "web"
                    service.workingDirectory = "/srv/made"
                    service.environment = ["OWN": "a b"]
                    service.readOnlyRoot = true
                    service.resources = Resources(cpuMillis: 500, memoryBytes: 64 << 20, pidsMax: 50)
                    service.noNewPrivileges = true
                },
                mounts: [
                    ContainerMount(kind: .bind(source: volume), target: "/data", readOnly: false, seedsFromImage: true)
                ])
            let text = try await fixture.output(of: spec)
            for part in [
                "1000\n1000\n1000 2000\n/srv/made\nyes a b web-1\nweb-1\nnameserver 169.254.20.10\n",
                "10.1.2.3\tweb-1",
                "first\ndeep\nfirst\n1000 750\n", "Seccomp:\t2", "NoNewPrivs:\t1", "CapEff:\t0000000000000000",
                "readonly\n",
                "sys\n",
            ] {
                #expect(text.contains(part), "`\(part)` in \(text)")
            }
            // Not empty any more: what is in it stays.
            try ContainerdFixture.shell("echo second > \(volume)/file")
            let again = try await fixture.output(
                of: fixture.spec(
                    "later", ["/bin/sh", "-c", "cat /data/file; echo END"],
                    mounts: [
                        ContainerMount(
                            kind: .bind(source: volume), target: "/data", readOnly: true, seedsFromImage: true)
                    ]))
            expectEqual(again, "second\nEND\n")
        }
    }

    @Test
    func `secrets and configs are files in memory, gone with the container`() async throws {
        try await ContainerdFixture.run { fixture in
            let bytes: [UInt8] = [0, 255, 10, 13, 10]
            let script = """
                cd /run/secrets; stat -c '%n %u %g %a %s' *; stat -c '%n %u %a' /etc/app/site.conf; cat /etc/app/site.conf
                busybox od -An -tx1 key; echo "$PASSWORD"; grep -c '^tmpfs /run/secrets/key tmpfs ro' /proc/mounts
                { echo x >key; } 2>/dev/null || echo readonly; echo END
                """
            for (user, number) in [("web", 1000), ("4321:99", 4321), (nil, 0)] {
                var spec = fixture.spec(
                    "secret\(number)", ["/bin/sh", "-c", script],
                    change: { service in
                        service.user = user
                        service.readOnlyRoot = true
                    })
                spec.files = [
                    ContainerFile(
                        kind: .secret, spec: FileSpec(name: "key", target: "/run/secrets/key"),
                        content: SecretBytes(bytes)),
                    ContainerFile(
                        kind: .secret, spec: FileSpec(name: "pw", variable: "PASSWORD"),
                        content: SecretBytes(Array("open sesame".utf8))),
                    ContainerFile(
                        kind: .config, spec: FileSpec(name: "site", target: "/etc/app/site.conf"),
                        content: SecretBytes(Array("listen 80\n".utf8))),
                ]
                let text = try await fixture.output(of: spec)
                for part in [
                    "key \(number) ", " 444 5\n", "/etc/app/site.conf 0 444\nlisten 80\n", " 00 ff 0a 0d 0a\n",
                    "open sesame\n1\n", "readonly\nEND\n",
                ] { #expect(text.contains(part), "`\(part)` in \(text)") }
                #expect(access("\(fixture.directory)/memory/\(spec.id)", F_OK) != 0, "gone with the container")
            }
        }
    }

    private static var isX86: Bool {
        #if arch(x86_64)
            return true
        #else
            return false
        #endif
    }

    @Test(.enabled(if: isX86, "needs an x86-64 CPU for its programs"))
    func `programs get the rights of their owner unless that is forbidden, and those of 32 bits may seek and select`()
        async throws
    {
        try await ContainerdFixture.run { fixture async throws in
            func code(_ name: String, _ program: String, _ change: (inout ServiceSpec) -> Void = { _ in }) async throws
                -> Int
            {
                let spec = fixture.spec(
                    name, [program],
                    change: { service in
                        service.user = "web"
                        change(&service)
                    })
                _ = try await fixture.runtime.start(spec)
                return try await fixture.exit(of: spec.id).code
            }
            try await expectEqual(code("root", "/start/euid"), 0)
            try await expectEqual(code("web", "/start/euid") { $0.noNewPrivileges = true }, 1000 & 255)
            try await expectEqual(code("seek", "/start/seek"), 9)
        }
    }

    @Test
    func `memory and new volumes can be written to by the container's user`() async throws {
        try await ContainerdFixture.run { fixture in
            let volume = "\(fixture.directory)/volume"
            mkdir(volume, 0o755)
            // The image has /data, which belongs to another user, and no /new.
            let script = """
                for place in /data /memory /new; do echo x > $place/x && stat -c '%n %u %a' $place; done; stat -c %a /own; echo END
                """
            let text = try await fixture.output(
                of: fixture.spec(
                    "writes", ["/bin/sh", "-c", script],
                    change: { service in
                        service.user = "77:78"
                        service.mounts = [MountSpec(source: .tmpfs(sizeBytes: nil), target: "/own", mode: "700")]
                    },
                    mounts: [
                        ContainerMount(kind: .tmpfs(sizeBytes: 1 << 20), target: "/data", readOnly: false),
                        ContainerMount(kind: .tmpfs(sizeBytes: nil), target: "/memory", readOnly: false),
                        ContainerMount(kind: .tmpfs(sizeBytes: nil), target: "/own", readOnly: false),
                        ContainerMount(
                            kind: .bind(source: volume), target: "/new", readOnly: false, seedsFromImage: true),
                    ]))
            expectEqual(text, "/data 0 1777\n/memory 0 1777\n/new 77 755\n700\nEND\n")
        }
    }

    @Test
    func `a program that can never run is named with the cause before it starts`() async throws {
        try await ContainerdFixture.run { fixture async throws in
            func refusal(_ program: String, _ change: (inout ServiceSpec) -> Void = { _ in }) async -> Reason? {
                do {
                    _ = try await fixture.runtime.start(fixture.spec("never", [program], change: change))
                    return nil
                } catch {
                    return reason(for: error)
                }
            }
            let cases: [(String, String)] = [
                ("/start/windows", "/start/windows has Windows line endings: its first line is `#!/bin/sh\\r`"),
                ("/start/bash", "starts with `#!/bin/bash`, but the image has no `/bin/bash`"),
                ("/start/env", "but the image has no `bash`"), ("/start/plain", "does not start with `#!`"),
                ("/start/dynamic", "which the image does not have"), ("/start", "is a directory"),
            ]
            for (program, cause) in cases {
                let reason = await refusal(program)
                expectEqual(reason?.message.contains(cause), true, "\(program): \(reason?.message ?? "started")")
                #expect(reason?.code.isFinal == true && reason?.hint != nil, "\(program)")
            }
            for place in ["/etc/passwd", "/etc/passwd/below"] {
                let reason = await refusal("/bin/true") { $0.workingDirectory = place }
                expectEqual(
                    reason?.message.contains("working directory `\(place)`"), true, "\(reason?.message ?? "started")")
                expectEqual(reason?.code.isFinal, true)
            }
            #expect(try await fixture.runtime.containers().isEmpty)
            try await expectEqual(fixture.output(of: fixture.spec("good", ["/start/good"])), "hello\nEND\n")
        }
    }

    @Test
    func `what cannot start says why and leaves nothing`() async throws {
        try await ContainerdFixture.run { fixture in
            func code(_ spec: ContainerSpec) async -> Reason.Code? {
                do {
                    _ = try await fixture.runtime.start(spec)
                    return nil
                } catch {
                    return reason(for: error).code
                }
            }
            await expectEqual(code(fixture.spec("a", ["nothing-here"])), .commandNotFound)
            await expectEqual(code(fixture.spec("b", ["/nothing/here"])), .commandNotFound)
            await expectEqual(code(fixture.spec("c", ["/private/text"])), .commandNotExecutable)
            await expectEqual(
                code(fixture.spec("d", ["/bin/true"], change: { $0.user = "nobody-here" })), .userNotFound)
            let missing = ContainerMount(kind: .bind(source: "/nothing/here"), target: "/data", readOnly: false)
            await expectEqual(code(fixture.spec("e", ["/bin/true"], mounts: [missing])), .mountSourceMissing)
            #expect(try await fixture.runtime.containers().isEmpty)
            var request = Containerd_Services_Snapshots_V1_ListSnapshotsRequest()
            request.snapshotter = "overlayfs"
            let snapshots = try await fixture.runtime.client.stream(SnapshotsRPC.list, request) { response in
                var kinds: [Containerd_Services_Snapshots_V1_Kind] = []
                for try await part in response.messages { kinds += part.info.map(\.kind) }
                return kinds
            }
            expectEqual(snapshots, [.committed])
            #expect(try FileManager.default.contentsOfDirectory(atPath: "\(fixture.directory)/tasks").isEmpty)
        }
    }

    @Test
    func `stop sends the signal of the image, and SIGKILL after the timeout`() async throws {
        try await ContainerdFixture.run { fixture in
            let polite = fixture.spec("polite", ["/bin/sh", "-c", "trap 'exit 3' INT; while :; do sleep 0.05; done"])
            _ = try await fixture.runtime.start(polite)
            try await fixture.runtime.stop(polite.id, signal: nil, timeoutMilliseconds: 15_000)
            try await expectEqual(fixture.exit(of: polite.id).code, 3)
            let deaf = fixture.spec("deaf", ["/bin/sh", "-c", "trap '' TERM INT; while :; do sleep 0.05; done"])
            _ = try await fixture.runtime.start(deaf)
            try await fixture.runtime.stop(deaf.id, signal: "TERM", timeoutMilliseconds: 200)
            try await expectEqual(fixture.exit(of: deaf.id).code, 137)
            try await expectEqual(fixture.exit(of: deaf.id).outOfMemory, false)
            try await fixture.runtime.stop(deaf.id, signal: nil, timeoutMilliseconds: 0)
            try await fixture.runtime.remove(deaf.id)
            try await fixture.runtime.stop(deaf.id, signal: nil, timeoutMilliseconds: 0)
        }
    }

    @Test
    func `more memory than the limit is reported as such`() async throws {
        try await ContainerdFixture.run { fixture in
            let events = fixture.runtime.events()
            let spec = fixture.spec(
                "hungry", ["/bin/sh", "-c", "dd if=/dev/zero of=/dev/null bs=200M count=3"],
                change: { $0.resources.memoryBytes = 16 << 20 })
            _ = try await fixture.runtime.start(spec)
            // A shell of which a child was killed goes on with 137 of its own.
            for await event in events {
                guard case .exited(spec.id, let status) = event else { continue }
                expectEqual(status.code, 137)
                #expect(status.outOfMemory)
                break
            }
            #expect(try await fixture.exit(of: spec.id).outOfMemory)
        }
    }

    @Test
    func `containers survive their containerd, which is started again`() async throws {
        try await ContainerdFixture.run { fixture in
            let spec = fixture.spec("lasting", ["/bin/sleep", "1000"])
            let started = try await fixture.runtime.start(spec)
            let first = try #require(await fixture.runtime.containerdProcessIdentifier())
            let events = fixture.runtime.events()
            kill(first, SIGKILL)
            try await ContainerdFixture.wait {
                let now = await fixture.runtime.containerdProcessIdentifier()
                return now != nil && now != first
            }
            for await event in events where event == .resync { break }
            try await expectEqual(fixture.state(spec.id), .running(pid: started.pid))
            // Same id again: what runs is what was asked for.
            try await expectEqual(fixture.runtime.start(spec).pid, started.pid)
            try await fixture.runtime.stop(spec.id, signal: "KILL", timeoutMilliseconds: 1000)
            try await expectEqual(fixture.exit(of: spec.id).signal, 9)
        }
    }

    @Test
    func `the next daemon adopts containerd and finds its containers`() async throws {
        try await ContainerdFixture.run { fixture in
            let spec = fixture.spec("adopted", ["/bin/sleep", "1000"])
            let started = try await fixture.runtime.start(spec)
            let first = await fixture.runtime.containerdProcessIdentifier()
            await fixture.runtime.shutdown(endingContainerd: false)
            // As a crash leaves it between the removal of a record and that of its files.
            let left = fixture.runtime.files.directory(ContainerID("gone.0"))
            try TaskFiles.makeDirectories(left + "/image")
            try TaskFiles.write("gone\n", to: left + "/hostname")

            let next = try await ContainerdFixture.start(in: fixture.directory)
            try expectEqual(next.files.all(), [spec.id])
            await expectEqual(next.containerdProcessIdentifier(), first)
            try await expectEqual(next.containers().map(\.state), [.running(pid: started.pid)])
            try await next.remove(spec.id)
            #expect(kill(started.pid, 0) != 0)
            await next.shutdown()
            expectEqual(first.map { ProcessIdentity(pid: $0) == nil }, true)
        }
    }

    @Test
    func `a container left by a crash is replaced`() async throws {
        try await ContainerdFixture.run { fixture in
            let spec = fixture.spec("left", ["/bin/sh", "-c", "exit 0"])
            _ = try await fixture.runtime.start(spec)
            _ = try await fixture.exit(of: spec.id)
            let again = try await fixture.runtime.start(spec)
            #expect(again.pid > 0)
            try await expectEqual(fixture.exit(of: spec.id).code, 0)
        }
    }

    @Test
    func `a container of a known image starts without needless calls`() async throws {
        try await ContainerdFixture.run { fixture in
            var times: [Duration] = []
            for round in 0..<10 {
                let spec = fixture.spec("round\(round)", ["/bin/sleep", "1000"])
                times.append(try await ContinuousClock().measure { _ = try await fixture.runtime.start(spec) })
                try await fixture.runtime.remove(spec.id)
            }
            let median = times.sorted()[5]
            print("create to running, median of 10: \(median)")
            #expect(median < .seconds(3), "slower than any load explains")
        }
    }
}

@Suite struct RequestReplayTests {
    private final class Recorder: RPCWriterProtocol {
        typealias Element = Int

        private let messages: Mutex<[Int]> = Mutex([])

        var all: [Int] { messages.withLock { $0 } }

        func write(_ element: Int) async throws { messages.withLock { $0.append(element) } }

        func write(contentsOf elements: some Sequence<Int>) async throws {
            for element in elements { try await write(element) }
        }
    }

    /// The messages that reach the server if the first reads of the request find no message.
    private func sent(_ type: MethodDescriptor.RPCType, emptyReads: Int) async throws -> [Int] {
        let (reads, server) = (Recorder(), Recorder())
        let request = StreamingClientRequest<Int> { writer in
            try await reads.write(0)
            if reads.all.count > emptyReads { try await writer.write(7) }
        }
        let method = MethodDescriptor(fullyQualifiedService: "test.Images", method: "Get", type: type)
        let context = ClientContext(descriptor: method, remotePeer: "", localPeer: "")
        let _: StreamingClientResponse<Int> = try await RequestReplay().intercept(request: request, context: context) {
            try await $0.producer(RPCWriter<Int>(wrapping: server))
            return StreamingClientResponse<Int>(error: RPCError(code: .notFound, message: $1.descriptor.method))
        }
        return server.all
    }

    @Test func `a unary call sends its message once, also if the first read misses it`() async throws {
        try await expectEqual(sent(.unary, emptyReads: 0), [7])
        try await expectEqual(sent(.unary, emptyReads: 1), [7])
    }

    @Test func `a stream may stay empty`() async throws {
        #expect(try await sent(.bidirectionalStreaming, emptyReads: 1).isEmpty)
    }
}
