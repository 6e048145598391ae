// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import Model
import Testing

@testable import Parse

struct ParserTests {
    @Test func `the port flags of one service share one limit`() throws {
        try expectEqual(PortParser.ports(of: ["1-100", "101-4096"]).count, 4096)
        #expect(throws: CLIError.self) { try PortParser.ports(of: ["1-100", "101-4097"]) }
    }

    @Test(
        arguments: [
            ("80", PortSpec(hostPort: nil, containerPort: 80)),
            ("8080:80", PortSpec(hostPort: 8080, containerPort: 80)),
            ("8080:80/tcp", PortSpec(hostPort: 8080, containerPort: 80)),
            ("5353:53/udp", PortSpec(hostPort: 5353, containerPort: 53, protocol: .udp)),
            ("53/UDP", PortSpec(hostPort: nil, containerPort: 53, protocol: .udp)),
            ("65535:1", PortSpec(hostPort: 65535, containerPort: 1)),
            ("target=80,published=8080,mode=host", PortSpec(hostPort: 8080, containerPort: 80, mode: .host)),
            ("mode=ingress,target=53,protocol=udp", PortSpec(hostPort: nil, containerPort: 53, protocol: .udp)),
            ("127.0.0.1:5432:5433", PortSpec(hostPort: 5432, containerPort: 5433, hostAddress: IPAddress("127.0.0.1"))),
            (
                "10.0.0.7::53/udp",
                PortSpec(hostPort: nil, containerPort: 53, protocol: .udp, hostAddress: IPAddress("10.0.0.7"))
            ),
            ("0.0.0.0:8080:80", PortSpec(hostPort: 8080, containerPort: 80)),
            ("[::]:8080:80", PortSpec(hostPort: 8080, containerPort: 80)),
            ("[::1]:8080:80", PortSpec(hostPort: 8080, containerPort: 80, hostAddress: IPAddress("::1"))),
            ("::1:8080:80", PortSpec(hostPort: 8080, containerPort: 80, hostAddress: IPAddress("::1"))),
            ("[fd00::7]::80", PortSpec(hostPort: nil, containerPort: 80, hostAddress: IPAddress("fd00::7"))),
            (
                "target=80,published=81,host_ip=::1",
                PortSpec(hostPort: 81, containerPort: 80, hostAddress: IPAddress("::1"))
            ),
            (
                "target=80,published=81,host_ip=127.0.0.1",
                PortSpec(hostPort: 81, containerPort: 80, hostAddress: IPAddress("127.0.0.1"))
            ),
        ] as [(String, PortSpec)])
    func `ports are read`(text: String, port: PortSpec) throws {
        try expectEqual(PortParser.port(text), port)
    }

    @Test(
        arguments: [
            ("target=80,mode=host", "requires a published port"), ("mode=host", "target=80"),
            ("target=80,mode=bridge", "neither ingress nor host"), ("target=80,host=1", "unknown field `host`"),
            ("target=80,target=81", "`target` is specified twice"), ("target=80,published=x", "`x` is not a number"),
            ("target=80,published=1,protocol=sctp", "neither tcp nor udp"), ("target=80,,", "`` is not NAME=VALUE"),
            ("", "the container port is missing"), (":80", "the host port is missing"),
            ("80:", "the container port is missing"), ("0:80", "between 1 and 65535"),
            ("80:65536", "between 1 and 65535"),
            ("http", "not a number"), ("-1:80", "ranges"), ("8000-8010:80", "ranges"),
            ("80/sctp", "neither tcp nor udp"),
            ("80/tcp/udp", "more than one `/`"), ("127.0.0.1:80", "requires both a host port"),
            ("[::1]:80", "requires both a host port"), ("[::1]80:80", "after the address"),
            ("[::1]", "after the address"),
            ("[::1]:1:2:3", "after the address"), ("[127.0.0.1]:80:80", "not a valid IP address"),
            ("[::x]:80:80", "not a valid IP address"),
            ("٨٠", "not a number"),
            ("localhost:8080:80", "not a valid IP address"), ("127.0.0.1:x:80", "not a number"),
            ("127.0.0.300:80:80", "not a valid IP address"),
        ] as [(String, String)])
    func `bad ports are refused with the cause`(text: String, cause: String) {
        expectRefusal(cause) { try PortParser.port(text) }
    }

    @Test func `a range publishes each of its ports`() throws {
        try expectEqual(PortParser.ports("8080:80/udp"), [PortSpec(hostPort: 8080, containerPort: 80, protocol: .udp)])
        try expectEqual(PortParser.ports("target=80").map(\.containerPort), [80])
        try expectEqual(
            PortParser.ports("9000-9001:80-81/udp"),
            [
                PortSpec(hostPort: 9000, containerPort: 80, protocol: .udp),
                PortSpec(hostPort: 9001, containerPort: 81, protocol: .udp),
            ])
        try expectEqual(PortParser.ports("80-82"), (80...82).map { PortSpec(hostPort: nil, containerPort: $0) })
        for address in ["127.0.0.1", "[::1]", "::1"] {
            let own = IPAddress(address.filter { !"[]".contains($0) })
            try expectEqual(
                PortParser.ports("\(address):90-91:80-81"),
                [
                    PortSpec(hostPort: 90, containerPort: 80, hostAddress: own),
                    PortSpec(hostPort: 91, containerPort: 81, hostAddress: own),
                ])
        }
        try expectEqual(PortParser.ports("10.0.0.7::80-81").map(\.hostPort), [nil, nil])
    }

    @Test(arguments: [
        ("8000-8010:80", "cannot map 11 host ports to one"), ("80:80-81", "`80` do not match the 2 container ports"),
        ("80-82:80-81", "do not match"), ("127.0.0.1:80-81", "do not match"), ("81-80", "not a valid port range"),
        ("-1:80", "not a valid port range"), ("1-65536", "not a valid port range"), ("0-1", "not a valid port range"),
        ("1-2-3", "not a valid port range"),
        ("20000-25000:20000-25000/udp", "5001 ports, more than the limit of 4096"),
        ("80-81/sctp", "neither tcp nor udp"),
        ("my-host:80:80", "not a valid IP address"), ("my-host:80-81:80-81", "not a valid IP address"),
    ])
    func `bad ranges of ports are refused with the cause`(text: String, cause: String) {
        expectRefusal(cause) { try PortParser.ports(text) }
    }

    @Test func `a port for this machine alone gets told how to write it`() {
        let error = #expect(throws: CLIError.self) { try PortParser.port("localhost:8080:80") }
        expectEqual(error?.hint, "use 127.0.0.1:8080:80")
    }

    @Test(
        arguments: [
            ("0", 0), ("512", 512), ("512b", 512), ("512KiB", 512 << 10), ("1k", 1024), ("256m", 256 << 20),
            ("256MB", 256 << 20), ("512MB", 512 << 20), ("256Mi", 256 << 20), ("1Gi", 1 << 30), ("1g", 1 << 30),
            ("1.5G", 3 << 29), ("2t", 2 << 40),
        ] as [(String, Int64)])
    func `sizes are read`(text: String, bytes: Int64) throws {
        try expectEqual(SizeParser.bytes(text, flag: "--memory"), bytes)
    }

    @Test(arguments: [
        ("", "not a size"), ("m", "not a size"), ("-1m", "not a size"), ("1x", "`x` is not a unit"),
        ("1mm", "not a unit"), ("1 m", "not a unit"), (".5g", "not a size"), ("1e9", "not a unit"),
        ("99999999t", "too large"),
        ("0.1", "less than a byte"),
    ])
    func `bad sizes are refused with the cause`(text: String, cause: String) {
        expectRefusal(cause) { try SizeParser.bytes(text, flag: "--memory") }
    }

    @Test(arguments: [("0.5", 500), ("2", 2000), ("250m", 250), ("1.001", 1001), ("0.001", 1)])
    func `cores are read`(text: String, millis: Int) throws {
        try expectEqual(SizeParser.cpuMillis(text, flag: "--cpu"), millis)
    }

    @Test(arguments: [
        ("", "not a number"), ("half", "not a number"), ("-1", "not a number"), ("0", "less than a thousandth"),
        ("0.0001", "less than a thousandth"), ("0.5005", "finer"), ("1001", "more than 1000"), ("nan", "not a number"),
        ("1e3", "not a number"), ("inf", "not a number"),
    ])
    func `bad cores are refused with the cause`(text: String, cause: String) {
        expectRefusal(cause) { try SizeParser.cpuMillis(text, flag: "--cpu") }
    }

    @Test(
        arguments: [
            ("500ms", 500), ("10s", 10_000), ("1m30s", 90_000), ("1.5h", 5_400_000), ("2h", 7_200_000),
            ("1d", 86_400_000),
            ("0s", 0),
        ] as [(String, Int64)])
    func `durations are read`(text: String, milliseconds: Int64) throws {
        try expectEqual(DurationParser.milliseconds(text, flag: "--timeout"), milliseconds)
    }

    @Test(arguments: [
        ("", "empty"), ("10", "no unit"), ("s", "not a duration"), ("10x", "unknown unit `x`"),
        ("-5s", "not a duration"),
        ("1s5", "no unit"), ("99999999d", "ten years"),
    ])
    func `bad durations are refused with the cause`(text: String, cause: String) {
        expectRefusal(cause) { try DurationParser.milliseconds(text, flag: "--timeout") }
    }

    @Test func `since is a time or a duration back from now`() throws {
        let now = FakeTerminal.now
        try expectEqual(DurationParser.since("10m", now: now), now + -600_000)
        try expectEqual(DurationParser.since("2026-03-01T12:30:00Z", now: now).description, "2026-03-01T12:30:00.000Z")
        expectRefusal("is not a duration") { try DurationParser.since("noon", now: now) }
    }

    @Test func `mounts are read`() throws {
        func mount(_ text: String) throws -> MountSpec { try MountParser.volume(text, directory: "/home/me/app") }
        try expectEqual(mount("data:/data"), MountSpec(source: .volume("data"), target: "/data"))
        try expectEqual(mount("data:/data:ro"), MountSpec(source: .volume("data"), target: "/data", readOnly: true))
        try expectEqual(mount("data:/data:rw"), MountSpec(source: .volume("data"), target: "/data"))
        try expectEqual(mount("data:/data:ro,z"), MountSpec(source: .volume("data"), target: "/data", readOnly: true))
        for option in ["z", "Z", "rw,Z", "cached"] {
            try expectEqual(mount("data:/data:\(option)"), mount("data:/data"))
        }
        try expectEqual(mount("data-{replica}:/data").source, .volume("data-{replica}"))
        try expectEqual(mount("/etc/x:/x:ro"), MountSpec(source: .bind("/etc/x"), target: "/x", readOnly: true))
        try expectEqual(mount("./www:/x").source, .bind("/home/me/app/www"))
        try expectEqual(mount("../www:/x").source, .bind("/home/me/www"))
        try expectEqual(mount(".:/x").source, .bind("/home/me/app"))
        try expectEqual(mount("a/b:/x").source, .bind("/home/me/app/a/b"))
        try expectEqual(MountParser.tmpfs("/t"), MountSpec(source: .tmpfs(sizeBytes: nil), target: "/t"))
        try expectEqual(MountParser.tmpfs("/t:size=64m"), MountSpec(source: .tmpfs(sizeBytes: 64 << 20), target: "/t"))
        try expectEqual(
            MountParser.tmpfs("/run:rw,noexec,nosuid,size=64k,mode=0700"),
            MountSpec(source: .tmpfs(sizeBytes: 64 << 10), target: "/run", mode: "700"))
        try expectEqual(MountParser.tmpfs("/t:mode=1777").mode, nil)
    }

    @Test(arguments: [
        ("type=volume,source=data,target=/data", "data:/data"), ("src=data,dst=/data,readonly", "data:/data:ro"),
        ("type=bind,source=/etc/x,destination=/x,ro=true,bind-propagation=rprivate", "/etc/x:/x:ro"),
        ("type=bind,source=www,target=/x", "./www:/x"),
    ])
    func `a mount as Docker has it is that volume`(text: String, volume: String) throws {
        try expectEqual(MountParser.mount(text, directory: "/srv"), MountParser.volume(volume, directory: "/srv"))
        try expectEqual(
            MountParser.mount("type=tmpfs,target=/t,tmpfs-size=1m,tmpfs-mode=700", directory: "/"),
            MountParser.tmpfs("/t:size=1m,mode=700"))
    }

    @Test(arguments: [
        ("type=volume,target=/d", "has no source"), ("source=data", "target=/path"),
        ("type=npipe,source=a,target=/d", "unknown type `npipe`"),
        ("source=data,target=/d,volume-driver=nfs", "unknown field `volume-driver`"),
    ])
    func `bad mounts of that kind are refused with the cause`(text: String, cause: String) {
        expectRefusal(cause) { try MountParser.mount(text, directory: "/") }
    }

    @Test(arguments: [
        ("data", "both a source and a target"), ("/data", "both a source and a target"),
        (":/data", "no source"), ("data:data", "not an absolute path"), ("data:/d:rx", "neither ro nor rw"),
        ("a:/b:ro:z", "more than three"), ("a:/b:nocopy", "nocopy is not supported"),
        ("Data:/d", "not a valid volume name"), ("~/x:/d", "did not expand"),
        ("data-{node}:/d", "only one `{replica}` is allowed"), ("data-{replica:/d", "has invalid braces"),
    ])
    func `bad mounts are refused with the cause`(text: String, cause: String) {
        expectRefusal(cause) { try MountParser.volume(text, directory: "/") }
    }

    @Test(arguments: [
        ("t", "not an absolute path"), ("/t:64m", "neither size="), ("/t:size=x", "not a size"),
        ("/t:mode=9", "not octal"),
        ("/t:remount", "neither size="), ("/t:uid=x", "neither size="),
    ])
    func `bad memory mounts are refused with the cause`(text: String, cause: String) {
        expectRefusal(cause) { try MountParser.tmpfs(text) }
    }

    @Test func `variables come from the flag, the caller's environment, or a file`() throws {
        let own = ["TOKEN": "t=1"]
        #expect(try EnvironmentParser.variable("A=b=c", flag: "--env") { own[$0] } == ("A", "b=c"))
        #expect(try EnvironmentParser.variable("A=", flag: "--env") { own[$0] } == ("A", ""))
        #expect(try EnvironmentParser.variable("TOKEN", flag: "--env") { own[$0] } == ("TOKEN", "t=1"))
        let read = try EnvironmentFile.variables("# c\n\nA=1\r\n  B=\"x\"\nTOKEN\n", name: "f") { own[$0] }
        expectEqual(read.map { "\($0.0)=\($0.1)" }, ["A=1", "B=x", "TOKEN=t=1"])
    }

    @Test func `bad variables are refused`() {
        expectRefusal("not set in your environment") {
            try EnvironmentParser.variable("NOPE", flag: "--env") { _ in nil }
        }
        expectRefusal("missing variable name") { try EnvironmentParser.variable("=x", flag: "--env") { _ in nil } }
    }

    private func expectRefusal<Value>(
        _ cause: String, _ location: SourceLocation = #_sourceLocation, _ body: () throws -> Value
    ) {
        do {
            _ = try body()
            Issue.record("was accepted, should say `\(cause)`", sourceLocation: location)
        } catch let error as CLIError {
            #expect(error.exit == .usage && error.message.contains(cause), "\(error)", sourceLocation: location)
            #expect(error.hint != nil, sourceLocation: location)
        } catch {
            Issue.record("\(error)", sourceLocation: location)
        }
    }
}
