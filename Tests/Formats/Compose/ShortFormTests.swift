// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Compose

/// Short texts, and the long forms they stand for.
@Suite struct ShortFormTests {
    // MARK: Ports

    @Test func `a port is written in many ways`() throws {
        let ports = try service(
            """
            ports:
              - 3000
              - "8080:80"
              - 127.0.0.1:5432:5432
              - 53:53/udp
              - 53:53/TCP
              - "[::1]:81:80"
              - ::1:82:80
              - 9999:9999/sctp
              - target: 443
                published: 8443
                protocol: udp
              - target: 444
                published: "8444"
                host_ip: 10.0.0.1
                mode: host
                name: web
            """
        ).ports
        expectEqual(ports.map(\.target), [3000, 80, 5432, 53, 53, 80, 80, 9999, 443, 444])
        expectEqual(ports.map(\.published?.lowerBound), [nil, 8080, 5432, 53, 53, 81, 82, 9999, 8443, 8444])
        expectEqual(ports.map(\.hostAddress), [nil, nil, "127.0.0.1", nil, nil, "::1", "::1", nil, nil, "10.0.0.1"])
        expectEqual(ports.map(\.kind), [.tcp, .tcp, .tcp, .udp, .tcp, .tcp, .tcp, .sctp, .udp, .tcp])
        expectEqual(ports.map(\.mode), Array(repeating: "ingress", count: 9) + ["host"])
    }

    @Test func `ranges are opened up, and one port takes a free one of many`() throws {
        let ports = try service("ports:\n  - 3000-3005:4000-4005\n  - 8000-9000:80\n  - 7000-7001").ports
        expectEqual(ports.map(\.target), [4000, 4001, 4002, 4003, 4004, 4005, 80, 7000, 7001])
        expectEqual(
            ports.map(\.published), [3000, 3001, 3002, 3003, 3004, 3005].map { $0...$0 } + [8000...9000, nil, nil])
    }

    @Test(arguments: [
        ("a:80", "`a` is not a port"), ("\"80:\"", "the container port is missing"),
        ("80:80/icmp", "or sctp, not `icmp`"),
        ("1-3:1-2", "ranges differ in size (3 and 2)"), ("300.0.0.1:80:80", "`300.0.0.1` is not an IP address"),
        ("80:99999", "`99999` is not a port"), ("5-3:80", "`5-3` is not a port"), ("\"\"", "is missing"),
    ])
    func `what is not a port says why`(written: String, why: String) {
        let message = fault(web("ports:\n  - \(written)"))
        #expect(message.contains("compose.yaml:5: services.web.ports[0]: ") && message.contains(why))
    }

    @Test func `a network full of ports is refused`() {
        #expect(
            fault(web("ports:\n  - 1-65535:1-65535\n  - 1-65535:1-65535/udp")).contains(
                "more than 100000 ports are published"))
    }

    @Test func `port ranges are counted before they are expanded, across documents too`() {
        // Expanded, these would be 327 million entries.
        let many = web("ports: [\(String(repeating: "1-65535,", count: 5000))]")
        #expect(fault(many).contains("more than 100000 ports are published"))
        let documents = String(repeating: "---\n" + web("ports: [1-60000]"), count: 1000)
        #expect(fault(documents).contains("more than 100000 ports are published"))
    }

    // MARK: Volumes

    @Test func `a volume is written in many ways`() throws {
        let mounts = try service(
            """
            volumes:
              - ./a:/a
              - ../b:/b:ro,Z
              - ~/c:/c
              - /d:/d:rshared
              - data:/e/:nocopy
              - /f
              - C:\\data:/g
              - type: bind
                source: ./h
                target: /h
              - type: tmpfs
                target: /i
                tmpfs: {size: 1m}
              - {type: volume, source: data, target: /j, volume: {subpath: x}, read_only: true}
            """, below: "volumes:\n  data:"
        ).mounts
        expectEqual(mounts.map(\.kind), [.bind, .bind, .bind, .bind, .volume, .volume, .bind, .bind, .tmpfs, .volume])
        expectEqual(
            mounts.map(\.source),
            [
                "/app/a", "/b", "/home/ann/c", "/d", "data", nil, "C:\\data", "/app/h", nil, "data",
            ])
        expectEqual(mounts.map(\.target), ["/a", "/b", "/c", "/d", "/e", "/f", "/g", "/h", "/i", "/j"])
        expectEqual(mounts.map(\.isReadOnly), [false, true] + Array(repeating: false, count: 7) + [true])
        expectEqual(mounts.map(\.makesSource), [true, true, true, true, false, false, true, true, false, false])
        expectEqual(mounts[3].propagation, "rshared")
        #expect(mounts[4].staysEmpty)
        expectEqual(mounts[8].sizeBytes, 1 << 20)
        expectEqual(mounts[9].subpath, "x")
    }

    @Test func `a missing path becomes a directory unless the file says otherwise`() throws {
        let web = try service(
            "volumes:\n  - {type: bind, source: a, target: /a, bind: {create_host_path: false}}\n"
                + "  - {type: bind, source: b, target: /b, bind: {create_host_path: true}}")
        expectEqual(web.mounts.map(\.makesSource), [false, true])
        expectEqual(web["volumes"]?.list?.map { $0["bind"]?.map?.count }, [1, 0])
    }

    @Test func `a path without a dot asks for a volume that does not exist`() {
        expectEqual(
            fault(web("volumes:\n  - conf/a.conf:/etc/a.conf")),
            """
            /app/compose.yaml:5: services.web.volumes[0]: volume `conf/a.conf` is not declared
            hint: use `./conf/a.conf` to mount a path
            """)
        #expect(fault(web("volumes: [dta:/x]") + "volumes:\n  data:").contains("hint: did you mean `data`?"))
        #expect(fault(web("volumes: ['ab::cd']")).contains("an empty section between colons"))
        #expect(fault(web("volumes: ['ab:cd:ef:gh']")).contains("too many colons"))
    }

    @Test func `unknown options of a volume are ignored`() throws {
        try expectEqual(service("volumes: ['./a:/a:cached,z,delegated']").mounts[0].source, "/app/a")
    }

    @Test func `tmpfs is one text or a list`() throws {
        try expectEqual(service("tmpfs: /run").temporary, ["/run"])
        try expectEqual(service("tmpfs: ['/run:size=64m,exec', /tmp]").temporary, ["/run:size=64m,exec", "/tmp"])
    }

    // MARK: Commands

    @Test(arguments: [
        ("npm run dev", ["npm", "run", "dev"]), ("a 'b c' \"d e\"", ["a", "b c", "d e"]), ("a \"\" b", ["a", "", "b"]),
        ("a\\ b c", ["a b", "c"]), ("echo '$HOME'", ["echo", "$HOME"]), ("a --x='y z'", ["a", "--x=y z"]),
        ("a \"b'c\"", ["a", "b'c"]), ("a 'x && y'", ["a", "x && y"]), ("a $(b c)", ["a", "$(b c)"]),
        ("a `b c`", ["a", "`b c`"]),
        ("", []),
    ])
    func `a text is split as a shell would`(written: String, words: [String]) throws {
        try expectEqual(CommandText.split(written), CommandText.Words(words: words))
    }

    @Test(arguments: [
        ("a && b", ["a"], "&& b"), ("a; b", ["a"], "; b"), ("a > f 2>&1", ["a"], "> f 2>&1"), ("a 2>&1", ["a"], ">&1"),
        ("a|b", ["a"], "|b"),
    ])
    func `nobody reads what is for a shell`(written: String, words: [String], dropped: String) throws {
        try expectEqual(CommandText.split(written), CommandText.Words(words: words, dropped: dropped))
    }

    @Test func `dropped words are worth a remark`() throws {
        let project = try project(web("command: migrate && start"))
        expectEqual(project.services[0].command, ["migrate"])
        expectEqual(project.remarks.map(\.code), [.droppedWords])
        #expect(
            project.remarks[0].description.contains(
                "services.web.command: the command does not run in a shell, so `&& start` is dropped"))
        #expect(project.remarks[0].message.contains("sh -c 'migrate && start'"))
    }

    @Test func `brackets and open quotes in a command are errors`() {
        #expect(fault(web("command: echo (a)")).contains("an unquoted parenthesis"))
        #expect(fault(web("entrypoint: echo 'a")).contains("an unclosed quote"))
    }

    @Test func `an empty command is not the same as none`() throws {
        try expectEqual(service("command: []\nentrypoint:").command, [])
        try expectEqual(service("entrypoint: ''").entrypoint, [])
        try expectEqual(service("tty: true").command, nil)
    }

    // MARK: Others

    @Test func `devices have a target and rights`() throws {
        let devices = try service("devices: ['/dev/a', '/dev/b:/dev/c', '/dev/d:/dev/e:r', vendor.com/gpu=0]").devices
        expectEqual(devices.map(\.source), ["/dev/a", "/dev/b", "/dev/d", "vendor.com/gpu=0"])
        expectEqual(devices.map(\.target), ["/dev/a", "/dev/c", "/dev/e", "vendor.com/gpu=0"])
        expectEqual(devices.map(\.permissions), ["rwm", "rwm", "r", "rwm"])
    }

    @Test func `hosts are a list with either sign, or a map`() throws {
        let list = "extra_hosts: ['a:1.1.1.1', 'b=::1', 'c:[::2]', 'm:host-gateway']"
        try expectEqual(service(list).extraHosts, ["a=1.1.1.1", "b=::1", "c=::2", "m=host-gateway"])
        try expectEqual(
            service("extra_hosts: {b: 1.1.1.1, a: [1.1.1.2, 1.1.1.3]}").extraHosts,
            [
                "a=1.1.1.2", "a=1.1.1.3", "b=1.1.1.1",
            ])
        #expect(fault(web("extra_hosts: [a]")).contains("`a` has no address"))
    }

    @Test func `limits are one number or two`() throws {
        let limits = try service("ulimits:\n  nofile: {soft: 1024, hard: 2048}\n  memlock: -1\n  core: 0").limits
        expectEqual(
            limits,
            [
                "nofile": .init(soft: 1024, hard: 2048), "memlock": .init(soft: -1, hard: -1),
                "core": .init(soft: 0, hard: 0),
            ])
    }

    @Test func `labels and sysctls are maps or lists, and nothing is an empty text`() throws {
        let web = try service("labels: {a: 1, b: , c: true}\nsysctls: [net.core.somaxconn=1024]")
        expectEqual(web.labels, ["a": "1", "b": "", "c": "true"])
        expectEqual(web.sysctls, ["net.core.somaxconn": "1024"])
    }

    @Test func `GPUs are asked for in two ways`() throws {
        try expectEqual(service("gpus: all").deviceRequests, [.init(driver: nil, count: -1, ids: [], capabilities: [])])
        let long = "deploy: {resources: {reservations: {devices: [{driver: nvidia, count: all, capabilities: [gpu]}]}}}"
        let devices = try service(long).deviceRequests
        expectEqual(devices, [.init(driver: "nvidia", count: -1, ids: [], capabilities: ["gpu"])])
    }

    @Test func `health checks are text for a shell, or words`() throws {
        try expectEqual(
            service("healthcheck: {test: curl -f http://a || exit 1}").healthCheck?.test,
            .shell("curl -f http://a || exit 1"))
        try expectEqual(
            service("healthcheck: {test: [CMD, a, b], retries: 0}").healthCheck?.test, .command(["a", "b"]))
        try expectEqual(service("healthcheck: {interval: 5s}").healthCheck?.interval, .seconds(5))
        for off in ["{disable: true}", "{test: [NONE]}"] {
            try expectEqual(service("healthcheck: \(off)").healthCheck?.isDisabled, true)
        }
        try expectEqual(service("healthcheck: {disable: false}").healthCheck?.isDisabled, false)
        #expect(
            fault(web("healthcheck: {test: [curl, x]}")).contains(
                "must start with `CMD`, `CMD-SHELL` or `NONE`, not `curl`"))
    }

    @Test func `secrets and configs have places and rights`() throws {
        let below =
            "secrets:\n  s:\n    file: ./s.txt\n  t:\n    environment: T\nconfigs:\n  c:\n    content: hello $X\n"
        let text = web("secrets: [s, {source: t, target: t.key, uid: '5', mode: 0400}]\nconfigs: [c]") + below
        let project = try project(text, environment: ["X": "you", "T": "top"])
        let web = project.services[0]
        expectEqual(web.secrets.map(\.target), ["/run/secrets/s", "/run/secrets/t.key"])
        expectEqual(web.secrets.map(\.mode), [0o444, 0o400])
        expectEqual(web.configs.map(\.target), ["/c"])
        expectEqual(project.secrets.map(\.content), [.file("/app/s.txt"), .variable("T", value: "top")])
        expectEqual(project.configs.map(\.content), [.text("hello you")])
        expectEqual(project.secrets.map(\.realName), ["app_s", "app_t"])
    }

    @Test(
        arguments: [
            ("no", .no), ("always", .always), ("unless-stopped", .unlessStopped),
            ("on-failure", .onFailure(attemptsMax: nil)),
            ("on-failure:3", .onFailure(attemptsMax: 3)),
        ] as [(String, Project.Restart)])
    func `a service that ends stays ended unless it says otherwise`(written: String, restart: Project.Restart) throws {
        try expectEqual(service("restart: \(written)").restart, restart)
        try expectEqual(service("tty: true").restart, .no)
        try expectEqual(service("deploy: {restart_policy: {condition: any}}").restart, .always)
        try expectEqual(service("deploy: {restart_policy: {delay: 1s}}").restart, .no)
        #expect(fault(web("restart: allways")).contains("hint: use `always`"))
        #expect(fault(web("restart: false")).contains("hint: use `no`"))
    }

    @Test func `a build is a context or a map`() throws {
        try expectEqual(project("services:\n  a:\n    build: ./a").services[0].build?.context, "/app/a")
        let build = try project("services:\n  a:\n    build:\n      args: [A=1, B, C]", environment: ["B": "b"])
            .services[0].build
        expectEqual(build?.context, "/app")
        expectEqual(build?.dockerfile, "Dockerfile")
        expectEqual(build?.arguments, [.init(name: "A", value: "1"), .init(name: "B", value: "b")])
        try expectEqual(
            project("services:\n  a:\n    build: https://x.org/a.git").services[0].build?.context,
            "https://x.org/a.git")
    }
}
