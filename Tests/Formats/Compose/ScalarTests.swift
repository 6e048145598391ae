// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Compose

/// What a value without quotes is: its key decides.
@Suite struct ScalarTests {
    @Test func `ports below 60 are no numbers in base 60`() throws {
        let ports = try service("ports:\n  - 22:22\n  - 25:25").ports
        expectEqual(ports.map(\.target), [22, 25])
        expectEqual(ports.map(\.published), [22...22, 25...25])
    }

    @Test func `only true and false are booleans, and the rest stays as it is written`() throws {
        let web = try service("restart: no\nenvironment:\n  A: off\n  B: yes\n  C: true\n  D: True\n  E: ~\n  F: on")
        expectEqual(web.restart, .no)
        expectEqual(web["restart"]?.text, "no")
        expectEqual(["A", "B", "C", "D", "E", "F"].map(web.variable), ["off", "yes", "true", "true", "-", "on"])
    }

    @Test(arguments: [
        ("1.10", "1.1"), ("0755", "493"), ("1_000", "1000"), ("0x1F", "31"), ("0o17", "15"), ("\"1.10\"", "1.10"),
        ("1e3", "1000"), ("1.5e30", "1.5e+30"), ("0.00001", "1e-05"), ("-7", "-7"), ("+7", "7"), ("22:22", "22:22"),
        ("1.2.3", "1.2.3"), ("2024-01-01", "2024-01-01"), ("0b11", "3"), ("089", "89"), ("5.", "5"),
        ("12345678901234567890", "12345678901234567890"), (".5", "0.5"), ("1e", "1e"), ("_1", "_1"),
        ("20260101.1", "2.02601011e+07"), ("1e6", "1e+06"), ("100000.5", "100000.5"), ("1000000", "1000000"),
    ])
    func `numbers of variables go through a number`(written: String, arrives: String) throws {
        try expectEqual(service("environment:\n  A: \(written)").variable("A"), arrives)
    }

    @Test func `a number that arrives otherwise than written is worth a remark, which does not show it`() throws {
        let project = try project(
            web("environment: {A: 1.10, B: '1.10', C: 5, D: True, E: 1.5}\nlabels: {F: 0755, G: text}"))
        expectEqual(project.remarks.map(\.key), ["services.web.environment.A", "services.web.labels.F"])
        #expect(project.remarks.allSatisfy { $0.code == .doubtful && !$0.message.contains("1") })
    }

    @Test(arguments: [("0440", 0o440), ("\"0440\"", 0o440), ("0o440", 0o440), ("\"440\"", 0o440), ("${M}", 0o440)])
    func `rights of files are octal`(written: String, mode: Int) throws {
        let web = try service(
            "configs:\n  - source: a\n    mode: \(written)", environment: ["M": "0440"],
            below: "configs:\n  a:\n    content: x")
        expectEqual(web.configs.map(\.mode), [mode])
    }

    @Test func `rights without a zero are decimal, which is worth a remark`() throws {
        let project = try project(web("configs:\n  - source: a\n    mode: 440") + "configs:\n  a:\n    content: x")
        expectEqual(project.services[0].configs[0].mode, 0o670)
        expectEqual(project.remarks.map(\.code), [.doubtful])
        expectEqual(project.remarks[0].place, Place(file: "/app/compose.yaml", line: 6))
    }

    @Test(arguments: ["true", "yes", "on", "Y", "\"true\""])
    func `a boolean may come as text`(written: String) throws {
        #expect(try service("read_only: ${RO}", environment: ["RO": written.replacing("\"", with: "")]).isReadOnly)
        #expect(try service("tty: \(written)").isTerminal)
    }

    @Test func `one and nothing are no booleans`() {
        #expect(
            fault(web("privileged: 1")).contains(
                "compose.yaml:4: services.web.privileged: expected true or false, got `1`"))
        #expect(fault(web("privileged: ${NOTHING}")).contains("expected true or false, got ``"))
    }

    @Test func `what comes out of a variable becomes what the key needs`() throws {
        let service = try service("deploy:\n  replicas: ${N:-2}\nmem_limit: ${M}", environment: ["M": "64m"])
        expectEqual(service.replicas, 2)
        expectEqual(service.memoryBytes, 64 << 20)
        #expect(fault(web("scale: ${N}")).contains("expected an integer, got ``"))
    }

    @Test(arguments: [
        ("512", 512), ("64m", 64 << 20), ("64M", 64 << 20), ("1kb", 1024), ("1KiB", 1024), ("1.5g", 3 << 29),
        ("2 GB", 2 << 30),
        ("7b", 7), ("1t", 1 << 40),
    ])
    func `sizes go by 1024`(written: String, bytes: Int) throws {
        try expectEqual(service("shm_size: \(written)").sharedMemoryBytes, bytes)
    }

    @Test func `2Gi is not a size`() {
        let message = fault(web("mem_limit: 2Gi"))
        #expect(message.contains("services.web.mem_limit: expected a size, got `2Gi`\nhint: use `2Gib` or `2G`"))
    }

    @Test(arguments: [
        ("1m30s", 90_000), ("500ms", 500), ("1.5s", 1500), ("2h", 7_200_000), ("1d", 86_400_000), ("1w", 604_800_000),
        ("0", 0),
    ])
    func `durations have a unit`(written: String, milliseconds: Int) throws {
        try expectEqual(service("stop_grace_period: \(written)").stopGracePeriod, .milliseconds(milliseconds))
    }

    @Test func `a number alone is not a duration`() {
        #expect(fault(web("stop_grace_period: 10")).contains("hint: add a unit, such as 10s"))
    }

    @Test func `CPUs may be text or number`() throws {
        try expectEqual(service("cpus: 0.5").cpus, 0.5)
        try expectEqual(service("cpus: \"0.5\"").cpus, 0.5)
    }

    @Test func `any version loads alike`() throws {
        for version in ["version: 2.2\n", "version: '3.8'\n", ""] {
            try expectEqual(project(version + web("tty: true")).canonicalJSON, project(web("tty: true")).canonicalJSON)
        }
    }
}
