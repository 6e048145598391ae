// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct SpecChangeTests {
    private let old = ServiceSpec(
        name: "web", image: "web:1", imageDigest: "sha256:1", replicas: 1, command: ["serve", "--fast"],
        environment: ["GONE": "secret1", "KEPT": "x", "LEVEL": "secret2"], mounts: [], ports: [])

    private var new: ServiceSpec {
        var new = old
        new.image = "web:2"
        new.imageDigest = "sha256:2"
        new.replicas = 3
        new.command = ["serve"]
        new.environment = ["KEPT": "x", "LEVEL": "secret3", "NEW": "secret4"]
        new.ports = [PortSpec(hostPort: 8080, containerPort: 80)]
        new.mounts = [MountSpec(source: .volume("data"), target: "/data", readOnly: true)]
        new.resources.memoryBytes = 1 << 20
        new.health = HealthCheck(.tcp(port: 80))
        return new
    }

    @Test func `a change is told in few words, without a value of the environment`() throws {
        let words = try SpecChange.words(from: [old], to: [new])
        expectEqual(
            words,
            [
                "image web:1 -> web:2", "replicas 1 -> 3", "env GONE, LEVEL, NEW", "command", "health", "ports",
                "resources", "volumes",
            ])
        #expect(try SpecChange.words(from: [new], to: [new]).isEmpty)
        var moved = old
        moved.imageDigest = "sha256:0123456789abcdef"
        try expectEqual(SpecChange.words(from: [old], to: [moved]), ["image web:1 (digest 0123456789ab)"])
    }

    @Test func `services that come and go are named`() throws {
        var other = old
        other.name = "db"
        var changed = other
        changed.replicas = 2
        try expectEqual(SpecChange.words(from: [old], to: [old, other]), ["service db added"])
        try expectEqual(
            SpecChange.words(from: [old, other], to: [changed]), ["db: replicas 1 -> 2", "service web removed"])
    }

    @Test func `each field has its value before and after`() throws {
        let changes = try SpecChange.between([old], [new])
        func change(_ field: String) -> [String?]? { changes.first { $0.field == field }.map { [$0.from, $0.to] } }
        expectEqual(change("env GONE"), ["secret1", nil])
        expectEqual(change("env KEPT"), nil)
        expectEqual(change("command"), ["serve --fast", "serve"])
        expectEqual(change("port 80/tcp"), [nil, "8080:80/tcp"])
        expectEqual(change("volume /data"), [nil, "data, read only"])
        expectEqual(change("resources.memory_bytes"), [nil, "1048576"])
        expectEqual(changes.filter(\.isOfEnvironment).map(\.field), ["env GONE", "env LEVEL", "env NEW"])
    }
}
