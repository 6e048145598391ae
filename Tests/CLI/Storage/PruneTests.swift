// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

struct PruneTests {
    private static func list(_ items: LeftoverView...) -> NodesList<LeftoverView> { NodesList(items: items, index: 7) }
    private static let image = LeftoverView(.image, name: "docker.io/library/old:1", node: "alpha", sizeBytes: 3 << 20)
    private static let volume = LeftoverView(
        .volume, name: "rest", namespace: "default", node: "beta", sizeBytes: 1 << 20)

    @Test func `what would go is listed before it asks, and a no keeps it`() async {
        let daemon = FakeDaemon().on(
            "GET /v1/system/prune?volumes=true&build_cache=true", .ok(Self.list(Self.image, Self.volume))
        )
        .on("POST /v1/system/prune", .ok(Self.list(Self.image, Self.volume)))
        let asked = await hivemind(
            "system", "prune", "--volumes", daemon: daemon, options: .init(isTTY: true, answers: ["n"]))
        #expect(asked.status == 1 && asked.err.contains("docker.io/library/old:1"), "\(asked)")
        #expect(asked.err.contains("permanently remove 1 image and 1 volume, 4 MiB? [y/N]"), "\(asked)")
        #expect(!daemon.log.contains("POST /v1/system/prune"))
        await expectEqual(hivemind("system", "prune", "--volumes", daemon: daemon).status, 2, "nobody can be asked")
        let done = await hivemind("system", "prune", "--volumes", "--yes", daemon: daemon)
        #expect(done.status == 0 && done.out == "removed 1 image and 1 volume, 4 MiB\n", "\(done)")
    }

    @Test func `only images go without the flag, and one that stays says why`() async throws {
        var kept = Self.image
        kept.refusal = "it is being read"
        let daemon = FakeDaemon().on("GET /v1/system/prune", .ok(Self.list(Self.image)))
            .on("GET /v1/system/prune?build_cache=true", .ok(Self.list(Self.image)))
            .on("POST /v1/system/prune", .ok(Self.list(kept)))
        for words in [["image", "prune", "--yes"], ["system", "prune", "--yes"]] {
            let result = await hivemind(words, daemon: daemon)
            #expect(result.status == 0 && result.out == "nothing was removed\n", "\(result)")
            #expect(result.err.contains("image `docker.io/library/old:1` was not removed: it is being read"))
        }
        let dry = await hivemind("system", "prune", "--dry-run", daemon: daemon)
        #expect(dry.out.contains("3 MiB") && daemon.log.last == "GET /v1/system/prune?build_cache=true", "\(dry)")
        let empty = FakeDaemon().on("GET /v1/system/prune?build_cache=true", .ok(Self.list()))
        await expectEqual(hivemind("system", "prune", daemon: empty).out, "nothing to remove\n")
    }

    @Test func `volumes go without images, and of one namespace where one is given`() async {
        var other = Self.volume
        other.namespace = "team"
        let daemon = FakeDaemon().on(
            "GET /v1/system/prune?volumes=true", .ok(Self.list(Self.image, Self.volume, other))
        )
        .on("POST /v1/system/prune", .ok(Self.list(Self.volume, other)))
        let asked = await hivemind("volume", "prune", daemon: daemon, options: .init(isTTY: true, answers: ["n"]))
        #expect(asked.err.contains("permanently remove 2 volumes, 2 MiB? [y/N]"), "\(asked)")
        let listed = await hivemind("volume", "prune", "--namespace", "team", "--dry-run", daemon: daemon)
        #expect(listed.out.contains("team/rest") && listed.out.split(separator: "\n").count == 2, "\(listed)")
        let json = await hivemind("volume", "prune", "--dry-run", "-o", "jsonpath={.items[*].kind}", daemon: daemon)
        expectEqual(json.out, "volume volume", "\(json)")
        await expectEqual(hivemind("volume", "prune", "--yes", daemon: daemon).out, "removed 2 volumes, 2 MiB\n")
    }

    @Test func `disks are shown by node and kind`() async {
        var images = NodeDiskView.Part()
        images.add(5 << 20)
        images.add(3 << 20, isUnused: true)
        let disk = NodeDiskView(node: "alpha", images: images, containers: .init(), volumes: .init(), logs: .init())
        let daemon = FakeDaemon().on("GET /v1/system/df", .ok(NodesList(items: [disk], index: 7)))
        let result = await hivemind("system", "df", daemon: daemon, options: .init(isTTY: true))
        #expect(result.out.contains("alpha  images               2  8 MiB       1     3 MiB"), "\(result.out)")
        #expect(result.err.contains("hivemind system prune"))
    }
}
