// SPDX-License-Identifier: Apache-2.0
import BaseText
import Compose
import Expectations
import Model
import TestSupport
import Testing

@testable import Projects

/// Keys of Compose files that set cgroup values, namespaces and mount options.
@Suite struct ContainerKeyTests {
    private static func load(_ text: String) throws -> Project {
        let directory = try TemporaryDirectory("options")
        defer { directory.remove() }
        try directory.write(text, to: "compose.yaml")
        return try ComposeRequest(environment: [:], currentDirectory: directory.path).load(LocalFiles.real.access)
    }

    private static func plan(_ text: String) throws -> ProjectPlan {
        ProjectPlan(try load(text), on: ProjectPlan.Ground(isThisMachine: true, files: .real))
    }

    private static let tuned = """
        name: p
        services:
          a:
            image: a
            cpu_shares: 512
            cpuset: 0-1
            mem_limit: 64m
            memswap_limit: 128m
            mem_swappiness: 10
            oom_score_adj: 100
            blkio_config: {weight: 300, device_read_bps: [{path: /dev/sda, rate: 1m}]}
            mac_address: 02:42:AC:11:00:02
            hostname: a_b
            domainname: example.test
            environment: [GONE]
            restart: on-failure:3
            healthcheck: {interval: 5s}
            stop_grace_period: 2h
            working_dir: /a/../b
            tmpfs: ["/t:exec,uid=5,mode=700"]
            volumes:
              - /proc:/p:rslave
              - {type: volume, source: data, target: /d, volume: {nocopy: true, subpath: x}}
            configs: [{source: c, target: /c, uid: "5", mode: 0440}]
        volumes: {data: {}}
        configs: {c: {content: text}}

        """
    private static let sharing = """
        name: p
        services:
          a: {image: a, container_name: first, uts: host, cgroup: host, device_cgroup_rules: ["c 1:* r"]}
          b: {image: a, ipc: "service:a", pid: "container:first"}
          c: {image: a, ipc: host, healthcheck: {test: ok, retries: 10000}}

        """

    @Test(arguments: [tuned, sharing])
    func `the keys are honoured, and an export keeps them`(text: String) throws {
        func services(_ plan: ProjectPlan) throws -> [ServiceSpec] {
            #expect(plan.findings.allSatisfy { $0.verdict == .honoured }, "\(plan.findings)")
            return try Validation.app(AppSpec(key: ObjectKey(name: "p"), services: plan.services)).services
        }
        let first = try services(Self.plan(text))
        let export = ComposeExport(app: "p", first, configs: ["p.c": "text"])
        #expect(export.losses.isEmpty)
        let second = try services(Self.plan(export.file.jsonText))
        expectEqual(second.map(\.options), first.map(\.options))
        expectEqual(second.map { Set($0.mounts) }, first.map { Set($0.mounts) })
        expectEqual(second.first?.configs?.first?.owner, first.first?.configs?.first?.owner)
    }

    @Test func `values reach the spec`() throws {
        let spec = try Validation.service(try #require(Self.plan(Self.tuned).services.first))
        let options = try #require(spec.options)
        expectEqual(options.cpuShares, 512)
        expectEqual(options.cpuset, "0-1")
        expectEqual(options.memorySwapBytes, 128 << 20)
        expectEqual(options.ioWeight, 300)
        expectEqual(options.ioLimits?.first?.readBytes, 1 << 20)
        expectEqual(options.macAddress, "02:42:ac:11:00:02")
        expectEqual(options.unsetVariables, ["GONE"])
        expectEqual(options.restartsMax, 3)
        expectEqual(options.healthTiming?.intervalMilliseconds, 5000)
        expectEqual(spec.workingDirectory, "/b")
        expectEqual(spec.stopTimeoutMilliseconds, 7_200_000)
        expectEqual(spec.configs?.first?.owner, "5:0")
        expectEqual(spec.configs?.first?.mode, "440")
        #expect(spec.mounts.map(\.propagation) == [.rslave, nil, nil] && spec.mounts[1].subPath == "x")
        let shared = try Self.plan(Self.sharing).services.map { $0.options ?? ContainerOptions() }
        #expect(shared[0].ipcShareable == true && shared[0].hostNamespaces == [.uts, .cgroup])
        #expect(shared[1].ipcOf == "a" && shared[1].processesOf == "a" && shared[2].hostNamespaces == [.ipc])
    }

    @Test func `a tmpfs volume is in memory unless containers share it`() throws {
        let volume = "volumes: {vol: {driver_opts: {type: tmpfs, device: tmpfs, o: 'size=1m,uid=5'}}}\n"
        func mount(replicas: Int) throws -> MountSpec? {
            let plan = try Self.plan(
                "name: p\nservices: {a: {image: a, scale: \(replicas), volumes: ['vol:/v']}}\n\(volume)")
            expectEqual(plan.findings.filter { $0.verdict != .honoured }.map(\.verdict), [.changed])
            return plan.services.first?.mounts.first
        }
        let alone = try mount(replicas: 1)
        expectEqual(alone?.source, .tmpfs(sizeBytes: 1 << 20))
        expectEqual(alone?.flags, ["dev", "exec", "suid", "uid=5"])
        try expectEqual(mount(replicas: 2)?.source, .volume("p-vol"))
    }

    @Test func `only a command that runs is named for its dropped words, and it does not refuse the file`() throws {
        let base = "name: p\nservices:\n  off: {image: a, profiles: [x], command: 'a && b', provider: {type: x}}\n"
        for (keys, count) in [("image: a", 0), ("image: a, command: 'c; d'", 1), ("extends: base", 1)] {
            let other = "  base: {image: a, command: 'e | f'}\n"
            let text = base + "  a: {\(keys)}\n" + (keys.hasPrefix("extends") ? other : "")
            try expectEqual(Self.load(text).remarks.count { $0.code == .droppedWords }, count, "\(keys)")
            #expect(try Self.plan(text).refused.isEmpty)
        }
    }
}
