// SPDX-License-Identifier: Apache-2.0
import APIModel
import Compose
import Expectations
import Model
import TestSupport
import Testing

@testable import Projects

/// What is said of keys of Compose files that are not done as they say.
@Suite struct ProjectKeyTests {
    /// - Parameter keys: of the only service.
    private static func plan(_ keys: String, _ more: String = "", isAlone: Bool = true) throws -> ProjectPlan {
        let directory = try TemporaryDirectory("keys")
        defer { directory.remove() }
        try directory.write("name: a\nservices:\n  a: {image: a, \(keys)}\n\(more)", to: "compose.yaml")
        let project = try ComposeRequest(environment: [:], currentDirectory: directory.path)
            .load(LocalFiles.real.access)
        return ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: isAlone, files: .real))
    }

    @Test(arguments: [
        ("platform: linux/s390x", "platform"), ("runtime: nvidia", "runtime"), ("memswap_limit: 1g", "memswap_limit"),
        ("pull_policy: daily", "pull_policy"), ("dns: [127.0.0.1, 192.0.2.53]", "dns"),
        ("build: {context: ., platforms: [linux/s390x]}", "build.platforms"),
        ("networks: {default: {ipv4_address: 10.1.0.2}}", "networks.default.ipv4_address"),
        ("networks: {default: {ipv6_address: 'fd00::2'}}", "networks.default.ipv6_address"),
        ("networks: {default: {mac_address: '01:00:00:00:00:02'}}", "networks.default.mac_address"),
        ("environment: ['A B=c']", "environment"), ("healthcheck: {interval: 48h}", "healthcheck.interval"),
        ("hostname: 'a b'", "hostname"), ("ipc: none", "ipc"), ("stop_grace_period: 999h", "stop_grace_period"),
        ("logging: {driver: syslog}", "logging"), ("tmpfs: ['/t:size=50%']", "tmpfs[/t]"),
        (
            "deploy: {restart_policy: {condition: any, max_attempts: 3}}",
            "deploy.restart_policy.max_attempts"
        ),
    ])
    func `a key that would change what a program does is named`(keys: String, key: String) throws {
        let plan = try Self.plan(keys)
        expectEqual(plan.findings.filter { $0.verdict == .changed }.map(\.key), [key], "\(plan.findings)")
        #expect(plan.refused.isEmpty)
    }

    @Test(arguments: [
        "platform: \(ImagePlatform.own.os)/\(ImagePlatform.own.architecture)", "runtime: runc",
        "runtime: nvidia, gpus: all", "pull_policy: always", "healthcheck: {disable: false}",
        "dns: ''", "ipc: shareable", "cgroup: private", "user: '5:'",
        "deploy: {restart_policy: {condition: any, delay: 5s}}", "environment: {A: ''}",
    ])
    func `a key that asks for what is there anyway is not`(keys: String) throws {
        let changed = try Self.plan(keys).findings.filter { $0.verdict == .changed && $0.key != "gpus" }
        #expect(changed.isEmpty, "\(changed)")
    }

    @Test(arguments: [
        "entrypoint: ['']", "entrypoint: a, command: ['']", "cap_add: ['']", "tmpfs: ''", "mem_limit: -1",
        "volumes: ['/proc/./x/../y:/a//b']", "devices: ['/dev/a/../b:/dev/b']", "dns_opt: ['ndots:1 attempts:2']",
        "network_mode: lan", "use_api_socket: true", "volumes: [{type: tmpfs, target: /t, tmpfs: {size: 0}}]",
    ])
    func `a spelling that Docker runs is not refused`(keys: String) throws {
        try expectEqual(Self.plan(keys).refused, [])
    }

    @Test func `zero stands for what is usual, as in Docker`() throws {
        let zero = try Self.plan("shm_size: 0, healthcheck: {test: ok, retries: 0, interval: 0s, timeout: 0s}")
        let usual = try Self.plan("healthcheck: {test: ok, retries: 3, interval: 30s, timeout: 30s}")
        expectEqual(zero.services, usual.services)
        #expect(zero.refused.isEmpty, "\(zero.refused)")
    }

    @Test func `keys within keys that have no effect are named`() throws {
        let plan = try Self.plan("healthcheck: {test: ok, start_interval: 2s}, networks: {default: {priority: 5}}")
        let ignored = plan.findings.filter { $0.verdict == .ignored }.map(\.key)
        expectEqual(ignored, ["healthcheck.start_interval", "networks.default.priority"], "\(plan.findings)")
    }

    @Test func `a platform chooses among several nodes`() throws {
        let plan = try Self.plan("platform: linux/arm64/v8", isAlone: false)
        expectEqual(plan.services.first?.placement?.constraints, ["node.platform.arch == arm64"])
        #expect(plan.findings.allSatisfy { $0.verdict == .honoured }, "\(plan.findings)")
        try expectEqual(Self.plan("platform: linux/arm64").services.first?.placement, nil)
        try expectEqual(Self.plan("platform: linux/s390x", isAlone: false).services.first?.placement, nil)
    }

    @Test func `keys that went into others have a word, too`() throws {
        let plan = try Self.plan("env_file: [{path: a.env, required: false}], extends: b", "  b: {image: b}\n")
        for key in ["env_file", "extends"] {
            let found = plan.findings.filter { $0.service == "a" && $0.key == key }
            #expect(found.map(\.verdict) == [.honoured] && found.first?.line == 3, "\(key): \(plan.findings)")
        }
    }

    @Test func `name servers and the size of logs are taken`() throws {
        let plan = try Self.plan(
            "dns: 192.0.2.53, dns_search: lan, dns_opt: [use-vc], logging: {options: {max-size: 1m, max-file: 3}}")
        let wanted = ContainerOptions(logSize: 3 << 20, dns: ["192.0.2.53"], dnsSearch: ["lan"], dnsOptions: ["use-vc"])
        expectEqual(plan.services.first?.options, wanted)
        #expect(plan.findings.allSatisfy { $0.verdict == .honoured }, "\(plan.findings)")
    }

    @Test func `profiles are switched off one by one, and other restrictions are not dropped`() throws {
        let plan = try Self.plan("security_opt: ['apparmor:unconfined', seccomp=unconfined, no-new-privileges=True]")
        expectEqual(plan.services.first?.options?.unconfined, [.seccomp, .apparmor])
        #expect(plan.findings.allSatisfy { $0.verdict == .honoured }, "\(plan.findings)")
        let network = "networks: {default: {driver_opts: {com.docker.network.bridge.enable_icc: 'false'}}}"
        let own = try Self.plan("security_opt: [seccomp=own.json], runtime: runsc, tmpfs: '/t:size=1%'", network)
        expectEqual(own.refused.count, 4)
    }

    @Test(arguments: [("file: missing", 1), ("external: true", 1), ("environment: UNSET", 0)])
    func `a build does not run without its secret, unless a variable is unset`(source: String, count: Int) throws {
        let plan = try Self.plan("build: {context: ., secrets: [key]}", "secrets: {key: {\(source)}}")
        expectEqual(plan.refused.count { $0.key == "build.secrets" }, count)
    }

    @Test func `volumes of another service are mounted as it has them`() throws {
        let plan = try Self.plan("volumes_from: ['b:ro']", "  b: {image: b, volumes: [/data]}\n")
        let mine = try #require(plan.services.first { $0.name == "a" })
        let theirs = try #require(plan.services.first { $0.name == "b" }?.mounts.first)
        expectEqual(mine.mounts, [MountSpec(source: theirs.source, target: "/data", readOnly: true)])
        expectEqual(mine.dependsOn?.map(\.service), ["b"])
        #expect(plan.refused.isEmpty)
        try expectEqual(Self.plan("volumes_from: [b]", "  b: {image: b}\n").refused.map(\.key), ["volumes_from"])
        try expectEqual(Self.plan("volumes_from: ['container:x']").refused.map(\.key), ["volumes_from"])
    }

    @Test func `the registry is asked for what is missing, unless the file says otherwise`() throws {
        try expectEqual(Self.plan("init: true").pull, ["a": .missing])
        let words: [String: PullPolicy] = [
            "if_not_present": .missing, "never": .never, "always": .always, "every_12h": .always, "build": .missing,
        ]
        for (word, policy) in words { try expectEqual(Self.plan("pull_policy: \(word)").pull, ["a": policy]) }
        try expectEqual(Self.plan("pull_policy: build, build: .").builds.count, 1)
    }

    @Test func `a share of the processor is a limit, in either form`() throws {
        try expectEqual(Self.plan("cpu_quota: 50000").services.first?.resources.cpuMillis, 500)
        try expectEqual(Self.plan("cpu_quota: 50000, cpu_period: 25000").services.first?.resources.cpuMillis, 2000)
    }

    @Test func `networks that are not as the file says are named`() throws {
        let networks = """
            networks:
              lan: {driver: macvlan, driver_opts: {parent: eth0}, ipam: {config: [{subnet: 10.1.0.0/24}]}}
              back: {driver: bridge, internal: true}
            """
        let plan = try Self.plan("networks: [lan, back]", networks)
        var verdicts: [String: KeyFinding.Verdict] = [:]
        for finding in plan.findings where finding.service == nil { verdicts[finding.key] = finding.verdict }
        expectEqual(
            verdicts,
            [
                "networks.lan.driver": .changed, "networks.lan.driver_opts": .ignored, "networks.lan.ipam": .changed,
                "networks.back.internal": .honoured,
            ])
    }

    @Test func `a check for programs has what is wrong with the file, and what is to be known of it`() async throws {
        let directory = try TemporaryDirectory("check")
        defer { directory.remove() }
        let daemon = FakeDaemon().on("GET /v1/nodes?consistency=local", .ok(Sample.list(Sample.node)))
        func check(_ services: String, _ more: String...) async throws -> RunResult {
            try directory.write("name: a\nservices:\n\(services)", to: "compose.yaml")
            return await hivemind(["app", "check", directory.path] + more, daemon: daemon)
        }
        let broken = "  a: {imagee: a}\n  b: {image: b, prots: [80]}\n"
        let hints = ["did you mean `image`?", "did you mean `ports`?"]
        let faults = try await check(broken, "-o", "json")
        #expect(faults.status == 2 && faults.out.contains(#""line": 4"#), "\(faults)")
        #expect(hints.allSatisfy { faults.out.contains($0) }, "\(faults)")
        let text = try await check(broken)
        #expect(text.status == 2 && hints.allSatisfy { text.err.contains($0) }, "\(text)")

        let remark = try await check("  a: {image: a, command: echo $TAG}\n", "-o", "json")
        #expect(remark.status == 0 && remark.out.contains("`TAG` is not set"), "\(remark)")
        let mixed = try await check("  a: {image: a, dns: 127.0.0.1, logging: {driver: json-file}}\n")
        #expect(mixed.out.contains("dns") && mixed.err.contains("logging"), "\(mixed)")
    }

    @Test func `services that share a port are printed with a note, and do not pass as right`() async throws {
        let directory = try TemporaryDirectory("config")
        defer { directory.remove() }
        let services = "  a: {image: a, ports: ['81:80']}\n  b: {image: b, ports: ['81:80']}\n"
        try directory.write("name: a\nservices:\n\(services)", to: "compose.yaml")
        let shown = await hivemind(["app", "config", directory.path, "--services"], daemon: FakeDaemon())
        #expect(
            shown.status == 0 && shown.out == "a\nb\n" && shown.err.contains("already published by `a`"), "\(shown)")
        let judged = await hivemind(["app", "config", directory.path, "--quiet"], daemon: FakeDaemon())
        #expect(judged.status == 2 && judged.err.contains("already published by `a`"), "\(judged)")
    }

    @Test func `labels of a deploy are read as those that Traefik has in a swarm`() throws {
        let label = "traefik.http.routers.a.rule"
        let plan = try Self.plan("deploy: {labels: {\(label): 'Host(`a.example`)'}}")
        let finding = try #require(plan.findings.first { $0.key == "deploy.labels[\(label)]" })
        expectEqual(finding.verdict, .changed)
        #expect(finding.message.contains("domain: a.example"))
        #expect(plan.findings.contains { $0.key == "deploy.labels" && $0.verdict == .ignored })
    }
}
