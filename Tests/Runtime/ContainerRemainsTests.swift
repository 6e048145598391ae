// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Glibc
import Model
import Programs
import Testing

@testable import ContainerRuntime

@Suite(.serialized, .enabled(if: ContainerdHost.isUsable, ContainerdHost.reason), .timeLimit(.minutes(5)))
struct ContainerRemainsTests {
    /// Ends it as a power cut does: nobody tidies up behind it.
    private static func cut(_ fixture: ContainerdFixture) async throws {
        let containerd = try #require(await fixture.runtime.containerdProcessIdentifier())
        let pids =
            fixture.runtime.remains.known().map(\.process.pid)
            + fixture.runtime.remains.shims().filter { shim in
                fixture.runtime.remains.exist(shim.id)
            }.map(\.pid)
        await fixture.runtime.shutdown(endingContainerd: false)
        for pid in [containerd] + pids { kill(pid, SIGKILL) }
        try await ContainerdFixture.wait { ([containerd] + pids).allSatisfy { ProcessIdentity(pid: $0) == nil } }
    }

    /// Whether a process has set a trap: before that, the first one of a container is not reached by the signal.
    private static func catches(_ signal: Int32, _ pid: Int32) -> Bool {
        let status = (HostFacts.text("/proc/\(pid)/status") ?? "").split(separator: "\n")
        let mask = status.first { $0.hasPrefix("SigCgt:") }?.split(whereSeparator: \.isWhitespace).last
        return mask.flatMap { UInt64($0, radix: 16) }.map { $0 >> UInt64(signal - 1) & 1 == 1 } ?? false
    }

    @Test
    func `what containers of an earlier boot left does not keep them from starting`() async throws {
        try await ContainerdFixture.run { fixture in
            let specs = (0..<3).map { fixture.spec("boot\($0)", ["/bin/sleep", "1000"]) }
            for spec in specs { _ = try await fixture.runtime.start(spec) }
            #expect(try await fixture.runtime.containers().allSatisfy { !$0.isOfEarlierBoot })
            try await Self.cut(fixture)
            #expect(specs.allSatisfy { fixture.runtime.remains.exist($0.id.raw) })

            let next = try await ContainerdFixture.start(in: fixture.directory, boot: "next")
            #expect(specs.allSatisfy { !next.remains.exist($0.id.raw) })
            try await expectEqual(next.containers().map(\.state), [.created, .created, .created])
            #expect(try await next.containers().allSatisfy { $0.isOfEarlierBoot })
            for spec in specs { #expect(try await next.start(spec).pid > 0) }
            for spec in specs { try await next.remove(spec.id) }
            await next.shutdown()
        }
    }

    @Test
    func `a name that containerd refuses because of a leftover is made free`() async throws {
        try await ContainerdFixture.run { fixture in
            let spec = fixture.spec("taken", ["/bin/sleep", "1000"])
            let remains = fixture.runtime.remains
            for directory in [remains.bundles, remains.states].compactMap({ $0 }) {
                try TaskFiles.makeDirectories("\(directory)/\(spec.id.raw)/rootfs")
            }
            #expect(try await fixture.runtime.start(spec).pid > 0)
            try await fixture.runtime.remove(spec.id)
            #expect(!remains.exist(spec.id.raw))
        }
    }

    @Test
    func `a machine that goes down ends containers without containerd, in their own time and by force`() async throws {
        try await ContainerdFixture.run { fixture in
            let polite = fixture.spec(
                "polite", ["/bin/sh", "-c", "trap 'echo bye; exit 0' USR1; while :; do sleep 0.05; done"],
                change: { $0.stopSignal = "SIGUSR1" })
            let deaf = fixture.spec(
                "deaf", ["/bin/sh", "-c", "trap '' TERM INT; while :; do sleep 0.05; done"],
                change: {
                    $0.stopSignal = "TERM"
                    $0.stopTimeoutMilliseconds = 3_600_000
                })
            let shell = try await fixture.runtime.start(polite).pid
            _ = try await fixture.runtime.start(deaf)
            try await ContainerdFixture.wait { Self.catches(SIGUSR1, shell) }
            await fixture.runtime.shutdown()
            let halt = try ContainerHalt(dataDirectory: fixture.directory)
            let outcome = await halt.run(within: .seconds(3))
            expectEqual(outcome, ContainerHalt.Outcome(stopped: [polite.id.raw], killed: [deaf.id.raw], left: []))
            await expectEqual(halt.run(within: .seconds(3)), ContainerHalt.Outcome())
            var words = ""
            for try await batch in fixture.runtime.logs(TaskLogQuery(task: polite.task)) {
                words += batch.lines.map(\.text).joined()
            }
            expectEqual(words, "bye")

            let next = try await ContainerdFixture.start(in: fixture.directory)
            for spec in [polite, deaf] {
                #expect(try await next.start(spec).pid > 0)
                try await next.remove(spec.id)
            }
            await next.shutdown()
        }
    }
}

struct RuntimeGroupTests {
    @Test
    func `only the trees of systemd are entered, and only out of a service`() {
        func roots(_ text: String, isUnified: Bool) -> [String] {
            RuntimeGroup.serviceGroups(text, isUnified: isUnified).map { $0.root + $0.path }
        }
        expectEqual(
            roots("0::/system.slice/hivemind.service\n", isUnified: true),
            [
                "/sys/fs/cgroup/system.slice/hivemind.service"
            ])
        expectEqual(
            roots(
                "4:memory:/system.slice/a.service\n1:name=systemd:/system.slice/a.service\n0::/system.slice/a.service\n",
                isUnified: false),
            ["/sys/fs/cgroup/systemd/system.slice/a.service", "/sys/fs/cgroup/unified/system.slice/a.service"])
        #expect(roots("0::/user.slice/user-0.slice/session-1.scope\n", isUnified: true).isEmpty)
        #expect(roots("1:name=systemd:/\n0::/\n", isUnified: false).isEmpty)
    }
}
