// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Compose

/// Bad input: every message names file, line and key.
@Suite struct FaultTests {
    @Test(
        arguments: [
            ("prots: ['80']", "services.web.prots: unknown key\nhint: did you mean `ports`?"),
            ("enviroment: {}", "services.web.enviroment: unknown key\nhint: did you mean `environment`?"),
            ("depends-on: [a]", "services.web.depends-on: unknown key\nhint: did you mean `depends_on`?"),
            ("replicas: 2", "services.web.replicas: unknown key\nhint: move the key under `deploy`"),
            ("interval: 2s", "services.web.interval: unknown key\nhint: move the key under `healthcheck`"),
            (
                "healthcheck:\n  image: 2s",
                "services.web.healthcheck.image: unknown key\nhint: move the key directly under the service"
            ),
            ("whatever: 1", "services.web.whatever: unknown key\nhint: remove the key, or prefix it with `x-`"),
            ("ports: 80:80", "services.web.ports: expected a list, got `80:80`"),
            ("ports:", "services.web.ports: the key has no value"),
            ("image2: a", "services.web.image2: unknown key\nhint: did you mean `image`?"),
            ("user: [a]", "services.web.user: expected a string, got a list"),
            ("environment: a", "services.web.environment: expected a map, got `a`"),
            ("environment: {A: [b]}", "services.web.environment.A: expected a string, got a list"),
            ("deploy: {replicas: two}", "services.web.deploy.replicas: expected an integer, got `two`"),
            (
                "healthcheck: yes",
                "services.web.healthcheck: expected a map, got `yes`\nhint: add indented `key: value` entries; valid keys include test"
            ),
            ("command: [a, ]\nports: [, ]", "did not find expected node content"),
        ] as [(String, String)])
    func `a key that is wrong is named, with what was meant`(lines: String, message: String) {
        let fault = fault(web(lines))
        #expect(fault.contains("/app/compose.yaml:") && fault.contains(message), "\(fault)")
    }

    @Test(
        arguments: [
            ("ports: [{published: 80}]", "ports[0]: `target` is required"),
            ("secrets: [{target: a}]", "secrets[0]: `source` is required"),
            ("configs: [{target: /a}]", "configs[0]: `source` is required"),
            ("build: {context: ., secrets: [{target: a}]}", "build.secrets[0]: `source` is required"),
            ("devices: [{source: /dev/a}]", "devices[0]: `target` is required"),
            ("ulimits: {nofile: {soft: 100}}", "ulimits.nofile: `hard` is required"),
            ("env_file: [{required: false}]", "env_file[0]: `path` is required"),
            ("gpus: [{count: 1, device_ids: ['0']}]", "gpus[0]: `count` and `device_ids` cannot be used together"),
            (
                "deploy: {resources: {reservations: {devices: [{count: all, device_ids: ['0'], capabilities: [gpu]}]}}}",
                "deploy.resources.reservations.devices[0]: `count` and `device_ids` cannot be used together"
            ),
        ] as [(String, String)])
    func `an entry without what it is about is an error, not nothing`(lines: String, message: String) {
        let fault = fault(web(lines))
        #expect(fault.hasPrefix("/app/compose.yaml:4: services.web.\(message)"), "\(fault)")
    }

    @Test func `keys at the left are looked at, too`() {
        #expect(fault("service: {a: {image: b}}").contains("service: unknown key\nhint: did you mean `services`?"))
        #expect(
            fault("web:\n  image: a\n").contains(
                "/app/compose.yaml:1: web: unknown key\nhint: indent the service under `services`"))
        #expect(fault("services:\n  a:\n  image: b\n").contains("services.image: expected a map, got `b`"))
        #expect(fault("services:\n  a:\n").contains("/app/compose.yaml:2: services.a: the service definition is empty"))
        #expect(fault("services: {}\n").contains("no services are defined"))
        #expect(fault("").contains("no services are defined"))
        #expect(
            fault("services: {a: {user: b}}").contains("services.a: the service has neither an `image` nor a `build`"))
    }

    @Test func `independent faults come together, ten at most`() {
        let lines = (0..<30).map { "no\($0)thing: 1" }.joined(separator: "\n")
        let text = fault(web(lines))
        expectEqual(text.split(separator: "\n").filter { $0.contains("unknown key") }.count, 10)
        #expect(text.contains("compose.yaml:4: ") && text.contains("compose.yaml:13: "))
        var samples = Samples(["a.yaml": web("prts: 1"), "b.yaml": web("usr: 1")])
        samples.request.files = ["a.yaml", "b.yaml"]
        let both = samples.fault()
        #expect(both.contains("/app/a.yaml:4") && both.contains("/app/b.yaml:4"))
    }

    @Test func `services that wait for each other never start`() {
        let text =
            "services:\n  a: {image: a, depends_on: [b]}\n  b: {image: b, links: ['c:x']}\n  c: {image: c, network_mode: 'service:a'}\n"
        expectEqual(
            fault(text), "/app/compose.yaml:2: services.a.depends_on: dependency cycle between services: a, b, c, a")
        #expect(fault("services: {a: {image: a, depends_on: [a]}}").contains("cycle between services: a, a"))
    }

    @Test func `links, shared namespaces and volumes_from are dependencies`() throws {
        let text = """
            services:
              web: {image: a, links: ['a:x'], ipc: 'service:b', volumes_from: ['c:ro', 'container:other'], depends_on: {a: {condition: service_healthy}}}
              a: {image: a}
              b: {image: a}
              c: {image: a}
            """
        let needs = try project(text).services[0].dependencies
        expectEqual(needs.map(\.service), ["a", "b", "c"])
        expectEqual(needs.map(\.condition), [.healthy, .started, .started])
        expectEqual(needs.map(\.restarts), [false, true, false])
    }

    @Test func `what a service depends on must exist`() {
        #expect(
            fault(web("depends_on: [bd]") + "  db: {image: a}\n").contains(
                "services.web.depends_on: service `bd` is not defined\nhint: did you mean `db`?"))
        #expect(
            fault(web("depends_on: {db: {condition: healthy}}") + "  db: {image: a}\n").contains(
                "services.web.depends_on.db: invalid condition `healthy`"))
    }

    @Test func `two services cannot have one port`() throws {
        let other = "  two:\n    image: a\n    ports:\n      - "
        expectEqual(
            fault(web("ports: ['8080:80']") + other + "8080:81\n"),
            """
            /app/compose.yaml:8: services.two.ports[0]: host port 8080 is already published by `web`
            hint: publish another host port, such as "8081:81"
            """)
        #expect(fault(web("ports: ['127.0.0.1:80:80']") + other + "80:80\n").contains("already published by `web`"))
        #expect(fault(web("ports: ['80:80', '80:81']")).contains("already published by the same service"))
        for free in ["8080:80/udp", "127.0.0.2:8080:80", "8080-8090:80", "8080"] {
            _ = try project(web("ports: ['127.0.0.1:8080:80']") + other + free + "\n")
        }
    }

    @Test func `two services cannot have one container name, nor two replicas`() {
        #expect(
            fault(web("container_name: c") + "  b: {image: a, container_name: c}\n").contains(
                "services.b.container_name: container name `c` is already used by service `web`"))
        #expect(
            fault(web("container_name: c\nscale: 2")).contains(
                "services.web.scale: 2 replicas cannot share the container name `c`"))
    }

    @Test(
        arguments: [
            ("scale: 2\ndeploy: {replicas: 3}", "`scale` and `deploy.replicas` have different values"),
            (
                "mem_limit: 1g\ndeploy: {resources: {limits: {memory: 2g}}}",
                "`mem_limit` and `deploy.resources.limits.memory` have different values"
            ),
            ("network_mode: host\nnetworks: [default]", "`network_mode` and `networks` cannot be used together"),
            ("networks: [no]", "`no` is not declared under `networks`"),
            ("secrets: [no]", "`no` is not declared under `secrets`"),
            ("scale: -1", "invalid number of replicas: -1"),
            ("volumes: ['./a:/x', {type: bind, target: /y}]", "`source` is required"),
            ("volumes: [{source: a, target: /x}]", "`type` is required"),
            ("tmpfs: /x\nvolumes: ['./a:/x/']", "duplicate mount point `/x`"),
        ] as [(String, String)])
    func `what contradicts itself is refused`(lines: String, message: String) {
        #expect(fault(web(lines)).contains(message))
    }

    @Test func `numbers that are said twice, and are the same, are fine`() throws {
        try expectEqual(service("scale: 2\ndeploy: {replicas: 2}").replicas, 2)
        // As `docker compose config` shows it.
        try expectEqual(service("scale: 2\ndeploy: {mode: replicated}").deploy?.replicas, 2)
        try expectEqual(service("mem_limit: 1g\ndeploy: {resources: {limits: {memory: 1024m}}}").memoryBytes, 1 << 30)
    }

    @Test func `secrets and configs need bytes`() {
        #expect(
            fault(web("secrets: [s]") + "secrets: {s: {name: a}}").contains(
                "secrets.s: no source is specified for the content"))
        #expect(
            fault(web("configs: [c]") + "configs: {c: {file: a, content: b}}").contains(
                "configs.c: file and content cannot be used together"))
    }

    @Test func `a thousand services are no trouble, and a chain of them ends somewhere`() throws {
        let many = (0..<1000).map { "  s\($0): {image: a, ports: ['\($0 + 1):80'], depends_on: [s\(max(1, $0) - 1)]}" }
        let text = "services:\n  s: {image: a}\n" + many.dropFirst().joined(separator: "\n") + "\n  s0: {image: a}\n"
        try expectEqual(project(text).services.count, 1001)
        let chain = (1...200).reversed().map { "  s\($0): {extends: s\($0 - 1)}\n" }.joined()
        #expect(
            fault("services:\n" + chain + "  s0: {image: a}\n").contains("chain is longer than 100 services"))
    }

    @Test func `host network and ports together are taken: many files have both`() throws {
        let service = try service("network_mode: host\nports: ['8123:8123']")
        #expect(service.networks.isEmpty)
        expectEqual(service.ports.count, 1)
    }

    @Test func `two wrong keys in one line are two faults, and a wrong anchor is one`() {
        expectEqual(
            fault(web("deploy: {a1: 1, b2: 2}")).split(separator: "\n").filter { $0.contains("unknown key") }.count, 2
        )
        let text = "x-a: &a {image: a, prots: []}\nservices:\n  one: {<<: *a}\n  two: {<<: *a}\n"
        expectEqual(fault(text).split(separator: "\n").filter { $0.contains("unknown key") }.count, 1)
    }

    /// Files as they are while somebody types: they are read, or refused, and nothing else.
    @Test(arguments: UInt64(1)...400)
    func `no file is too strange`(seed: UInt64) {
        var random = Dice(seed: seed)
        var text = Array(
            """
            include: [a.yaml]
            x-a: &a {restart: always, labels: [a, b=1], x-n: .inf}
            services:
              web:
                <<: *a
                image: "nginx:${T:-1}"
                ports: ["80:80", 443, {target: 1, published: 2-3}]
                volumes: ["./a:/a:ro", {type: tmpfs, target: /t, tmpfs: {size: 1m}}, "d1:/d"]
                environment: {A: 1.10, B: , C: $$x}
                command: a "b c" && d
                healthcheck: {test: a, interval: 1m30s, retries: 3}
                deploy: {replicas: 2, resources: {limits: {cpus: 0.5, memory: 1g}}}
                ulimits: {nofile: {soft: 1, hard: 2}, core: -1}
                extra_hosts: ["a:1.1.1.1"]
                env_file: [{path: e.env, required: false}]
              db: {extends: web, ports: !reset [], depends_on: [web], container_name: !override c, deploy: {replicas: 1}}
            volumes: {d1: {external: {name: x}}}
            """.utf8)
        let signs = Array("{}[]:,-&*!|>'\"#$%@ \n\t~0a\\?<=".utf8)
        for _ in 0...random.next(below: 6) {
            let place = random.next(below: text.count)
            switch random.next(below: 4) {
            case 0: text.remove(at: place)
            case 1: text.insert(signs[random.next(below: signs.count)], at: place)
            case 2: text[place] = signs[random.next(below: signs.count)]
            default: text.replaceSubrange(place..<min(text.count, place + random.next(below: 30)), with: [])
            }
        }
        var samples = Samples(["a.yaml": "services: {inner: {image: a}}", "e.env": "X='1'\nY=$X"])
        samples.files["/app/compose.yaml"] = text
        do throws(ComposeError) {
            let project = try samples.load()
            _ = project.canonicalJSON
            // What was read once is read again.
            samples.files["/app/compose.yaml"] = Array(project.canonicalYAML.utf8)
            let again = try samples.load()
            expectEqual(again.canonicalYAML, project.canonicalYAML, "seed \(seed)")
        } catch {
            #expect((1...10).contains(error.faults.count), "seed \(seed)")
            if String(decoding: text, as: UTF8.self)
                != String(decoding: samples.files["/app/compose.yaml"] ?? [], as: UTF8.self)
            {
                Issue.record("seed \(seed): the YAML form was refused: \(error)")
            }
        }
    }
}
