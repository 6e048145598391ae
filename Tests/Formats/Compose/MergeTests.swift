// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Compose

/// Several files: what replaces, what merges by name or target, what is appended.
@Suite struct MergeTests {
    private func merged(_ base: String, _ over: String, below: String = "") throws -> Project.Service {
        let override = "services:\n  web:\n" + over.split(separator: "\n").map { "    \($0)\n" }.joined()
        var samples = Samples(["a.yaml": web(base) + below, "b.yaml": override])
        samples.request.files = ["a.yaml", "b.yaml"]
        return try #require(try samples.load().services.first { $0.name == "web" })
    }

    @Test func `scalars, commands and tests are replaced`() throws {
        let web = try merged(
            "user: a\ncommand: a b\nentrypoint: [x]\nhealthcheck: {test: [CMD, a], interval: 1s}\nread_only: true",
            "user: b\ncommand: c\nentrypoint: y z\nhealthcheck: {test: b}\nread_only: false")
        expectEqual(web.user, "b")
        expectEqual(web.command, ["c"])
        expectEqual(web.entrypoint, ["y", "z"])
        expectEqual(web.healthCheck?.test, .shell("b"))
        expectEqual(web.healthCheck?.interval, .seconds(1))
        #expect(!web.isReadOnly)
    }

    @Test func `a tag inside deeply nested lists is removed without hanging`() throws {
        let nested = String(repeating: "[", count: 40) + "!override 1" + String(repeating: "]", count: 40)
        try expectEqual(merged("user: a\nx-deep: \(nested)", "user: b").user, "b")
    }

    @Test func `maps merge by name, in either form`() throws {
        let web = try merged(
            """
            environment: {A: 1, B: 1}
            labels: [a=1, b=1]
            sysctls: {x: 1}
            depends_on: {db: {condition: service_healthy}}
            networks: [one]
            ulimits: {nofile: {soft: 1, hard: 2}, core: 1}
            """,
            """
            environment: [B=2, C=2]
            labels: {b: 2, c: 2}
            sysctls: [x=2]
            depends_on: [cache]
            networks: {one: {aliases: [w]}, two: }
            ulimits: {nofile: {soft: 3}, core: 4}
            """, below: "  db: {image: a, healthcheck: {test: a}}\n  cache: {image: a}\nnetworks: {one: , two: }")
        expectEqual(web.environment.map { "\($0.name)=\($0.value ?? "-")" }, ["A=1", "B=2", "C=2"])
        expectEqual(web.labels, ["a": "1", "b": "2", "c": "2"])
        expectEqual(web.sysctls, ["x": "2"])
        expectEqual(web.dependencies.map(\.service), ["cache", "db"])
        expectEqual(web.dependencies.map(\.condition), [.started, .healthy])
        expectEqual(web.networks.map(\.network), ["one", "two"])
        expectEqual(web.networks.map(\.aliases), [["w"], []])
        expectEqual(web.limits, ["nofile": .init(soft: 3, hard: 2), "core": .init(soft: 4, hard: 4)])
    }

    @Test func `volumes, devices, secrets and configs merge by target`() throws {
        let web = try merged(
            "volumes: ['./a:/x', './b:/y']\ndevices: ['/dev/a:/dev/x']\nsecrets: [{source: s, target: /t}]\nconfigs: [{source: c, target: /t2}]",
            "volumes: ['./c:/x:ro']\ndevices: ['/dev/b:/dev/x']\nsecrets: [{source: u, target: /t}]\nconfigs: [{source: d, target: /t2}]",
            below: "secrets: {s: {file: s}, u: {file: u}}\nconfigs: {c: {file: c}, d: {file: d}}")
        expectEqual(web.mounts.map(\.source), ["/app/c", "/app/b"])
        expectEqual(web.mounts.map(\.isReadOnly), [true, false])
        expectEqual(web.devices.map(\.source), ["/dev/b"])
        expectEqual(web.secrets.map(\.source), ["u"])
        expectEqual(web.configs.map(\.source), ["d"])
    }

    @Test func `lists are appended, and equal ones count once`() throws {
        let web = try merged(
            "ports: ['80:80', '81:81']\nexpose: [1]\ncap_add: [A]\ndns: 1.1.1.1\nextra_hosts: ['a:1.1.1.1']\ntmpfs: /a\nsecurity_opt: [x]",
            "ports: ['80:80', '82:81']\nexpose: ['1', 2]\ncap_add: [B, A]\ndns: [2.2.2.2]\nextra_hosts: {a: 1.1.1.1, b: 2.2.2.2}\ntmpfs: [/b]\nsecurity_opt: [x, y]"
        )
        expectEqual(web.ports.map(\.published), [80...80, 81...81, 82...82])
        expectEqual(web.exposed, ["1", "2"])
        expectEqual(web.capabilitiesAdded, ["A", "B"])
        expectEqual(web.dns, ["1.1.1.1", "2.2.2.2"])
        expectEqual(web.extraHosts, ["a=1.1.1.1", "b=2.2.2.2"])
        expectEqual(web.temporary, ["/a", "/b"])
        expectEqual(web.securityOptions, ["x", "y"])
    }

    @Test func `a port that says more is the same port`() throws {
        let web = try merged(
            "ports: ['80:80', '81:81']", "ports: [{target: 80, published: 80, mode: host}, '0.0.0.0:81:81']")
        expectEqual(web.ports.map(\.published), [80...80, 81...81])
        expectEqual(web.ports.map(\.mode), ["host", "ingress"])
        let others = try merged("ports: ['127.0.0.1:80:80', '53:53']", "ports: ['127.0.0.2:80:80', '53:53/udp']")
        expectEqual(others.ports.count, 4)
    }

    @Test func `a secret or config without a target is called like its source`() throws {
        let web = try merged(
            "secrets: [key]\nconfigs: [conf]",
            "secrets: [{source: key, mode: 0400}]\nconfigs: [{source: other, target: /conf}]",
            below: "secrets: {key: {file: a}}\nconfigs: {conf: {file: a}, other: {file: b}}")
        expectEqual(web.secrets.map(\.mode), [0o400])
        expectEqual(web.configs.map(\.source), ["other"])
    }

    @Test func `a later note takes the place of an earlier one`() throws {
        let web = try merged("x-note: {a: 1, b: [1]}", "x-note: {b: [2]}")
        expectEqual(web["x-note"]?.map?.keys, ["b"])
        expectEqual(web["x-note"]?["b"]?.list?.map(\.integer), [2])
    }

    @Test func `logging of another driver takes the place of all`() throws {
        let base = "logging: {driver: json-file, options: {max-size: 1m}}"
        try expectEqual(merged(base, "logging: {options: {max-file: 3}}")["logging"]?["options"]?.map?.count, 2)
        try expectEqual(merged(base, "logging: {driver: none}")["logging"]?["options"], nil)
    }

    @Test func `null changes nothing, but for the command and the entry point`() throws {
        let web = try merged(
            "user: a\nports: ['80:80']\ncommand: a\nentrypoint: b", "user:\nports:\ncommand:\nentrypoint:")
        expectEqual(web.user, "a")
        expectEqual(web.ports.count, 1)
        expectEqual(web.command, nil)
        expectEqual(web.entrypoint, nil)
    }

    @Test func `reset takes away, and override takes the place without merging`() throws {
        let web = try merged(
            "ports: ['80:80']\nenvironment: {A: 1, B: 1}\nvolumes: ['./a:/x']\nuser: a",
            "ports: !reset []\nenvironment:\n  A: !reset null\n  C: 1\nvolumes: !override ['./b:/y']\nuser: !reset")
        #expect(web.ports.isEmpty)
        expectEqual(web.environment.map(\.name), ["B", "C"])
        expectEqual(web.mounts.map(\.source), ["/app/b"])
        expectEqual(web.user, nil)
    }

    @Test func `a mistyped tag says nothing, with a remark`() throws {
        let project = try project(web("ports: !rest []"))
        expectEqual(project.remarks.map(\.message), ["unknown tag `!rest` is ignored; did you mean `!reset`?"])
    }

    @Test func `paths of all files are relative to the directory of the first`() throws {
        var samples = Samples(["x/a.yaml": web("volumes: ['./a:/a']"), "y/b.yaml": web("volumes: ['./b:/b']")])
        samples.request.files = ["x/a.yaml", "y/b.yaml"]
        try expectEqual(samples.load().services[0].mounts.map(\.source), ["/app/x/a", "/app/x/b"])
        samples.request.projectDirectory = "z"
        try expectEqual(samples.load().services[0].mounts.map(\.source), ["/app/z/a", "/app/z/b"])
    }

    @Test func `the place is that of the file that said it last`() throws {
        let web = try merged("user: a\nhostname: h", "tty: true\nuser: b")
        expectEqual(web.place(of: "user"), Place(file: "/app/b.yaml", line: 4))
        expectEqual(web.place(of: "hostname"), Place(file: "/app/a.yaml", line: 5))
    }

    /// Any project of these parts, merged with a file that says nothing new.
    @Test(arguments: UInt64(1)...60)
    func `a file that says nothing, or the same again, changes nothing`(seed: UInt64) throws {
        var random = Dice(seed: seed)
        let parts = [
            "ports: ['80:80', 81, '90-92:90-92']", "environment: {A: 1, B: }", "labels: [a, b=1]",
            "volumes: ['./a:/m', 'd:/d']",
            "command: a b", "healthcheck: {test: a, interval: 1s}",
            "deploy: {replicas: 2, resources: {limits: {cpus: 0.5}}}",
            "tmpfs: /a", "extra_hosts: ['a:1.1.1.1']", "networks: {default: {aliases: [x]}}", "ulimits: {core: 0}",
            "logging: {driver: a, options: {b: c}}", "secrets: [s]", "dns: 1.1.1.1", "devices: [/dev/a]",
            "depends_on: [db]",
        ]
        let chosen = parts.filter { _ in random.next(below: 2) == 0 }
        let text = web(chosen.joined(separator: "\n")) + "  db: {image: db}\nvolumes: {d: }\nsecrets: {s: {file: a}}\n"
        let alone = try project(text)
        for other in ["services: {}", "services: {web: {}}", "x-a: &a\n", text] {
            var samples = Samples(["a.yaml": text, "b.yaml": other])
            samples.request.files = ["a.yaml", "b.yaml"]
            var expected = alone.values
            if other.hasPrefix("x-") { expected["x-a"] = nil }
            try expectEqual(
                samples.load().values["services"], expected["services"], "seed \(seed), \(other.prefix(10))")
        }
        try expectEqual(project(alone.canonicalYAML).canonicalJSON, alone.canonicalJSON, "seed \(seed)")
    }
}
