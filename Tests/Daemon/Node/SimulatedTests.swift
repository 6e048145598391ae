// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import TestSupport
import Testing

@testable import SimulatedEffects

@Suite struct SimulatedTests {
    private let runtime = SimulatedRuntime(now: { Timestamp(milliseconds: 1000) })

    private func spec(_ task: String, _ command: [String]? = nil, attempt: Int = 0) -> ContainerSpec {
        let id = TaskID(task)
        return ContainerSpec(
            id: ContainerID(task: id, attempt: attempt), task: id, attempt: attempt,
            service: ServiceSpec(name: "web", image: "nginx", command: command), app: ObjectKey(name: "web"),
            mounts: [], networkNamespace: nil, address: nil, nameServers: [], hostname: "web")
    }

    private func pull() async throws {
        let image = try await runtime.resolve(image: "nginx")
        try await runtime.pull(image: image.reference, digest: image.digest)
    }

    @Test func `the simulated runtime keeps every promise of a runtime`() async throws {
        try await RuntimeConformance(
            runtime: SimulatedRuntime(), image: "nginx:1", missingImage: "registry:5000/team/missing:2",
            foreverCommand: ["serve"], exitThreeCommand: ["exit", "3"], missingCommand: ["missing"], prefix: "sim"
        ).checkAll()
    }

    @Test func `an image that no registry has is taken from a node that imported it`() async throws {
        let name = "registry:5000/team/missing:2"
        let first = SimulatedRuntime(now: { Timestamp(milliseconds: 7) })
        let second = SimulatedRuntime(elsewhere: { reference in
            guard let image = try? await first.held(image: reference) else { return ImageSurvey() }
            return ImageSurvey(sources: [
                ImageSource(name: "first", image: image) { try await first.read(blob: $0, at: $1, count: $2) }
            ])
        })
        await #expect(throws: SimulatedError.self) { try await second.resolve(image: name) }
        _ = try await first.importImages(archive: "", name: name)
        let resolved = try await second.resolve(image: name)
        #expect(resolved.isLocal)
        try await second.pull(image: name, digest: resolved.digest)
        try await expectEqual(second.images().map(\.name), [name])
        try await expectEqual(second.held(image: name)?.importedAt, Timestamp(milliseconds: 7))
    }

    @Test func `a digest depends on the reference alone and has the form of one`() async throws {
        let first = try await runtime.resolve(image: "nginx")
        let second = try await SimulatedRuntime().resolve(image: "nginx:latest")
        expectEqual(first, second)
        expectEqual(first.digest.count, 71)
        #expect(try await runtime.resolve(image: "nginx:2").digest != first.digest)
        let pinned = "nginx@sha256:\(String(repeating: "a", count: 64))"
        try await expectEqual(runtime.resolve(image: pinned).digest, "sha256:\(String(repeating: "a", count: 64))")
    }

    @Test func `stopping ends with the signal's code and is told once`() async throws {
        try await pull()
        let events = runtime.events()
        let spec = spec("t1")
        _ = try await runtime.start(spec)
        try await runtime.stop(spec.id, signal: "SIGINT", timeoutMilliseconds: 0)
        try await runtime.stop(spec.id, signal: "SIGINT", timeoutMilliseconds: 0)
        runtime.loseEvents()
        var seen: [RuntimeEvent] = []
        for await event in events {
            seen.append(event)
            if event == .resync { break }
        }
        let status = ExitStatus(code: 130, outOfMemory: false, at: Timestamp(milliseconds: 1000))
        expectEqual(seen, [.exited(spec.id, status), .resync])
    }

    @Test func `a container that uses too much memory ends with that reason`() async throws {
        try await pull()
        _ = try await runtime.start(spec("t1", ["oom"]))
        _ = try await runtime.start(spec("t2"))
        #expect(runtime.end("t2.0", code: 137, outOfMemory: true))
        #expect(!runtime.end("t2.0", code: 0))
        for container in try await runtime.containers() {
            guard case .exited(let status) = container.state else {
                Issue.record("\(container.id) runs")
                continue
            }
            expectEqual(status.reason.code, .outOfMemory)
        }
    }

    @Test func `steps fail as the script says and in its order`() async throws {
        try await pull()
        var faults = Faults()
        faults.pass(.start)
        faults.fail(.start, with: Reason(.startFailed, "no luck"), times: 2)
        runtime.setFaults(faults)
        _ = try await runtime.start(spec("t1"))
        for _ in 0..<2 {
            await #expect(throws: SimulatedError(.startFailed, "no luck")) { try await runtime.start(spec("t2")) }
        }
        _ = try await runtime.start(spec("t2"))
        try await expectEqual(runtime.containers().map(\.id), ["t1.0", "t2.0"])
    }

    @Test func `starting twice is one container`() async throws {
        try await pull()
        let first = try await runtime.start(spec("t1"))
        try await expectEqual(runtime.start(spec("t1")), first)
    }

    @Test func `logs keep the newest lines and a follower gets new ones until they are removed`() async throws {
        for number in 0..<(SimulatedRuntime.logLinesMax + 5) { runtime.write("\(number)", by: "t1") }
        var stored: [String] = []
        for try await batch in runtime.logs(TaskLogQuery(task: "t1")) { stored += batch.lines.map(\.text) }
        expectEqual(stored.count, SimulatedRuntime.logLinesMax)
        expectEqual(stored.first, "5")

        let followed = runtime.logs(TaskLogQuery(task: "t1", tail: 1, follow: true))
        runtime.write("new", by: "t1")
        runtime.write("other", by: "t2")
        try await runtime.removeLogs(task: "t1")
        var lines: [String] = []
        for try await batch in followed { lines += batch.lines.map(\.text) }
        expectEqual(lines, ["1004", "new"])
    }

    @Test func `it says that it forgets`() async {
        let info = await runtime.info()
        expectEqual(info.kind, "simulated")
        expectEqual(info.conditions.first?.contains("lost when the daemon exits"), true)
    }

    @Test func `the simulated network hands an address to one task only`() async throws {
        let network = SimulatedNetworking()
        let address = try #require(IPv4Address("10.210.0.2"))
        let request = AttachmentRequest(task: "t1", address: address)
        let attachment = try await network.attach(request)
        expectEqual(attachment.namespacePath, nil)
        try await expectEqual(network.attach(request), attachment)
        let error = await #expect(throws: SimulatedError.self) {
            try await network.attach(AttachmentRequest(task: "t2", address: address))
        }
        expectEqual(error?.reason.code, .networkFailed)
        try await expectEqual(network.attachedTasks(), ["t1"])
        try await network.detach(task: "t1")
        try await network.detach(task: "t1")
        #expect(try await network.attachedTasks().isEmpty)
    }

    @Test func `ports of the host that are taken are not published`() async throws {
        let network = SimulatedNetworking()
        var faults = Faults()
        faults.portsInUse = [80]
        network.setFaults(faults)
        let vip = try #require(IPv4Address("10.211.0.1"))
        let taken = PublishedPort(hostPort: 80, containerPort: 80, protocol: .tcp)
        let free = PublishedPort(hostPort: 81, containerPort: 80, protocol: .tcp)
        let table = BalancingTable(
            index: 3, services: [BalancedService(vip: vip, endpoints: [], ports: [taken, free])])
        try await expectEqual(network.program(table), [taken])
        #expect(await network.portsInUse([free]).isEmpty)
        expectEqual(network.table, table)
    }

    @Test func `a simulated volume is a directory that can be filled, measured and deleted`() async throws {
        let directory = try temporaryDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let volumes = SimulatedVolumes(directory: directory + "/volumes")
        let key = ObjectKey(name: "data")
        #expect(try await volumes.list().isEmpty)
        try await expectEqual(volumes.usedBytes(key), nil)
        let state = try await volumes.ensure(key)
        #expect(!state.isSeeded)
        try await volumes.markSeeded(key)
        try await expectEqual(volumes.ensure(key), VolumeState(path: state.path, isSeeded: true))
        try FileManager.default.createDirectory(atPath: state.path + "/d", withIntermediateDirectories: false)
        try Data(count: 100_000).write(to: URL(fileURLWithPath: state.path + "/d/file"))
        let used = try #require(try await volumes.usedBytes(key))
        #expect(used >= 100_000)
        try await expectEqual(volumes.list(), [key])
        try await volumes.delete(key)
        try await volumes.delete(key)
        #expect(!FileManager.default.fileExists(atPath: state.path))
        try await expectEqual(volumes.ensure(key).isSeeded, false)
        await #expect(throws: SimulatedError.self) { try await volumes.ensure(ObjectKey(name: "../x")) }
    }

    @Test func `simulated volumes keep what every driver promises`() async throws {
        let directory = try temporaryDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try await VolumeConformance(volumes: SimulatedVolumes(directory: directory + "/volumes"), prefix: "s")
            .checkAll()
    }

    @Test func `the last table of names is kept`() async {
        let names = SimulatedNames()
        let table = NameTable(index: 4, services: [], clients: [])
        await names.publish(table)
        expectEqual(names.table, table)
    }
}
