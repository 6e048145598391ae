// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Glibc
import Model
import Synchronization
import TestSupport
import Testing

@testable import ContainerRuntime

/// Layers are unpacked from below as far as they have come, never the topmost, and none that is not what the config says.
private func unpacksAhead(_ lab: ImageLab) async throws {
    let image = lab.image(["lowest", "middle", "topmost"])
    let digests = image.layers.map { Digest.of($0) }
    let layers = image.layers.map {
        Descriptor(mediaType: MediaType.ociLayer, digest: Digest.of($0), size: Int64($0.count))
    }
    let store = lab.store
    /// - Returns: for each layer, whether it has its snapshot afterwards.
    func unpacked(after numbers: [Int], diffIDs: [String]) async throws -> [Bool] {
        let (stored, news) = AsyncStream<String>.makeStream()
        for number in numbers { news.yield(digests[number]) }
        news.finish()
        let steps = Unpacker.steps(layers, diffIDs: diffIDs, of: "ahead")
        try await store.unpacker.applyAhead(steps, StagedLayers(), asReady: stored)
        var found: [Bool] = []
        for step in steps { found.append(try await store.unpacker.exists(step.chain)) }
        return found
    }
    try await store.withLease { () async throws -> Void in
        for (bytes, layer) in zip(image.layers, layers) { try await store.content.write(bytes, as: layer, labels: [:]) }
        let withoutLowest = try await unpacked(after: [1, 2], diffIDs: digests)
        expectEqual(withoutLowest, [false, false, false])
        let withoutMiddle = try await unpacked(after: [2, 0], diffIDs: digests)
        expectEqual(withoutMiddle, [true, false, false])
        let all = try await unpacked(after: [2, 1, 0], diffIDs: digests)
        expectEqual(all, [true, true, false])
        do {
            _ = try await unpacked(after: [0], diffIDs: Array(digests.reversed()))
            Issue.record("a layer passes for another")
        } catch let error as ImageError { expectEqual(error.reason.code, .digestMismatch) }
        let isKept = try await store.unpacker.exists(digests[2])
        #expect(!isKept)
    }
}

@Suite(
    .serialized,
    .enabled(if: ImageLab.isPossible, "needs root, containerd, docker-registry and skopeo"))
struct ImageStoreTests {
    @Test
    func `an image is resolved, pulled with all layers, unpacked, listed and removed`() async throws {
        try await withLab { lab in
            let image = lab.image(["one", "two", "three", "four", "two"])
            try await lab.push(image, "team/app", "v1")
            let resolved = try await lab.store.resolve(image: "\(lab.registry)/team/app:v1")
            expectEqual(resolved.digest, image.digest)
            #expect(!resolved.isLocal)
            // Many at once share one transfer.
            let store = lab.store
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<5 {
                    group.addTask { try await store.pull(image: resolved.reference, digest: resolved.digest) }
                }
                try await group.waitForAll()
            }
            let unpacked = try await lab.store.unpacked(image: resolved.reference, digest: resolved.digest)
            expectEqual(unpacked.topChainID, image.chain)
            expectEqual(unpacked.config.command, ["/bin/x"])
            let fresh = ImageStore(client: lab.client, snapshotter: "native")
            try await expectEqual(fresh.unpacked(image: resolved.reference, digest: resolved.digest), unpacked)
            #expect(try await fresh.unpacker.exists(image.chain))
            let listed = try await lab.store.images()
            expectEqual(listed.map(\.name), [resolved.reference])
            expectEqual(listed.first?.digest, image.digest)
            #expect((listed.first?.sizeBytes ?? 0) > Int64(image.layers[0].count))

            lab.stopRegistry()
            let local = try await lab.store.resolve(image: resolved.reference)
            expectEqual(local.digest, image.digest)
            #expect(local.isLocal)
            try await lab.store.pull(image: resolved.reference, digest: resolved.digest)

            try await lab.store.removeImage(resolved.reference)
            #expect(try await lab.store.images().isEmpty)
            try await expectEqual(lab.store.content.info(image.digest), nil)
            #expect(try await !lab.store.unpacker.exists(image.chain))
            let gone = await #expect(throws: ImageError.self) { try await lab.store.removeImage(resolved.reference) }
            expectEqual(gone?.reason.code, .imageNotFound)
            let away = await #expect(throws: ImageError.self) {
                _ = try await lab.store.resolve(image: resolved.reference)
            }
            expectEqual(away?.reason.code, .registryUnreachable)
        }
    }

    @Test
    func `an index gives the image of this platform and a moved tag keeps the old one`() async throws {
        try await withLab { lab in
            let own = lab.image(["own"])
            let other = lab.image(["other"], architecture: "riscv64")
            for (image, key) in [(own, own.digest), (other, other.digest)] { try await lab.push(image, "multi", key) }
            let both = lab.index([(other, "riscv64"), (own, Platform.current.architecture)])
            try await lab.put(both, MediaType.ociIndex, "multi", "latest")
            let name = "\(lab.registry)/multi"
            let resolved = try await lab.store.resolve(image: name)
            expectEqual(resolved.digest, Digest.of(both))
            try await lab.store.pull(image: name, digest: resolved.digest)
            try await expectEqual(lab.store.unpacked(image: name, digest: resolved.digest).topChainID, own.chain)

            let foreign = lab.index([(other, "riscv64")])
            try await lab.put(foreign, MediaType.ociIndex, "multi", "foreign")
            let error = await #expect(throws: ImageError.self) {
                try await lab.store.pull(image: name + ":foreign", digest: Digest.of(foreign))
            }
            expectEqual(error?.reason.code, .platformUnavailable)
            expectEqual(error?.reason.message.contains("linux/riscv64"), true)

            let next = lab.image(["next"])
            try await lab.push(next, "multi", "latest")
            try await lab.store.pull(image: name, digest: next.digest)
            #expect(try await lab.store.content.info(resolved.digest) != nil)
            #expect(try await lab.store.unpacker.exists(own.chain))
        }
    }

    @Test
    func `an image has the architectures that a registry or a node can deliver`() async throws {
        try await withLab { lab in
            let here = Platform.current.architecture, there = here == "amd64" ? "arm64" : "amd64"
            let (own, other) = (lab.image(["own"]), lab.image(["other"], architecture: there))
            let (name, both) = ("\(lab.registry)/multi", lab.index([(own, here), (other, there)]))
            for image in [own, other] { try await lab.push(image, "multi", image.digest) }
            try await lab.put(both, MediaType.ociIndex, "multi", "latest")
            func architectures(_ digest: String, _ store: ImageStore) async throws -> [String]? {
                try await store.declarations(of: name, digest: digest).architectures
            }

            // A node of the other architecture has imported the index, and so has only its own part.
            let imported = HeldImage(
                digest: Digest.of(both), storedAt: Timestamp(milliseconds: 0), importedAt: Timestamp(milliseconds: 1))
            let part = other.source("a")
            let source = ImageSource(name: "a", image: imported) { digest, offset, count in
                digest == imported.digest ? both : try await part.read(digest, offset, count)
            }
            let neighbour = ImageStore(
                client: lab.client, snapshotter: "native", elsewhere: { _ in ImageSurvey(sources: [source]) })
            try await expectEqual(architectures(imported.digest, neighbour), [there])

            try await expectEqual(architectures(other.digest, lab.store), [there])
            for (digest, expected) in [(own.digest, [here]), (Digest.of(both), ["amd64", "arm64"])] {
                try await expectEqual(architectures(digest, lab.store), expected)
                try await lab.store.pull(image: name, digest: digest)
                try await expectEqual(architectures(digest, lab.store), expected)
            }
        }
    }

    @Test
    func `an index without platforms gives the image whose config fits, one that says nothing too`() async throws {
        try await withLab { lab in
            let images = [
                lab.image(["other"], architecture: "riscv64"), lab.image(["own"]),
                lab.image(["bare"], architecture: nil),
            ]
            for image in images { try await lab.push(image, "plain", image.digest) }
            for (name, chosen) in [("both", images[...1]), ("bare", images[2...])] {
                let entries = chosen.map {
                    #"{"mediaType":"\#(MediaType.ociManifest)","digest":"\#($0.digest)","size":\#($0.manifest.count)}"#
                }
                let index = Array(
                    #"{"schemaVersion":2,"mediaType":"\#(MediaType.ociIndex)","manifests":[\#(entries.joined(separator: ","))]}"#
                        .utf8)
                try await lab.put(index, MediaType.ociIndex, "plain", name)
                let reference = "\(lab.registry)/plain:\(name)"
                try await lab.store.pull(image: reference, digest: Digest.of(index))
                // Another daemon reads it from what is stored.
                let fresh = ImageStore(client: lab.client, snapshotter: "native")
                let unpacked = try await fresh.unpacked(image: reference, digest: Digest.of(index))
                expectEqual(unpacked.topChainID, chosen.last?.chain, "\(name)")
            }
        }
    }

    @Test
    func `what is here already stays for a pull under way, whatever is removed meanwhile`() async throws {
        try await withLab { lab in
            let old = lab.image(["base", "old"])
            try await lab.push(old, "app", "1")
            let name = "\(lab.registry)/app:1"
            try await lab.store.pull(image: name, digest: old.digest)
            let base = Descriptor(
                mediaType: MediaType.ociLayer, digest: Digest.of(old.layers[0]), size: Int64(old.layers[0].count))
            let other = Digest.of(old.layers[1])
            try await lab.store.withLease {
                // As the pull of another image with that layer begins.
                try await lab.store.content.write(base, labels: [:]) { _ in Issue.record("it is fetched again") }
                try await lab.store.removeImage(name)
                try await expectEqual(lab.store.content.info(other), nil)
                #expect(try await lab.store.content.info(base.digest) != nil)
            }
        }
    }

    @Test
    func `missing images and damaged layers are refused and leave nothing`() async throws {
        try await withLab { lab in
            let missing = await #expect(throws: ImageError.self) {
                _ = try await lab.store.resolve(image: "\(lab.registry)/nobody/nothing:1")
            }
            expectEqual(missing?.reason.code, .imageNotFound)

            let image = lab.image(["good", String(repeating: "bad", count: 1000)])
            try await lab.push(image, "broken", "1")
            let hex = Digest.of(image.layers[1]).dropFirst(7)
            let blob = "\(lab.directory.path)/registry/docker/registry/v2/blobs/sha256/\(hex.prefix(2))/\(hex)/data"
            var bytes = try #require(readFile(blob))
            bytes[700] ^= 1
            unlink(blob)
            _ = try lab.directory.write(String(blob.dropFirst(lab.directory.path.count + 1)), bytes)
            let error = await #expect(throws: ImageError.self) {
                try await lab.store.pull(image: "\(lab.registry)/broken:1", digest: image.digest)
            }
            expectEqual(error?.reason.code, .digestMismatch)
            #expect(try await lab.store.images().isEmpty)
            try await expectEqual(lab.store.content.info(Digest.of(image.layers[1])), nil)
            try await unpacksAhead(lab)
        }
    }

    @Test
    func `archives of both kinds are imported and no registry is asked about them`() async throws {
        try await withLab { lab in
            let image = lab.image(["base", "top"])
            let (id, top) = (Digest.of(image.config).dropFirst(7), image.layers[1])
            let legacy =
                TestTar.entry("\(id).json", image.config) + TestTar.entry("a/layer.tar", image.layers[0])
                + TestTar.entry("b/layer.tar", type: "2", link: "../c/layer.tar") + TestTar.entry("c/layer.tar", top)
                + TestTar.entry(
                    "manifest.json",
                    Array(
                        #"[{"Config":"\#(id).json","RepoTags":["legacy:1","legacy:2"],"Layers":["a/layer.tar","b/layer.tar"]}]"#
                            .utf8))
                + TestTar.end
            let first = try await lab.store.importImages(archive: lab.directory.write("legacy.tar", legacy), name: nil)
            expectEqual(first.map(\.name), ["docker.io/library/legacy:1", "docker.io/library/legacy:2"])
            let resolved = try await lab.store.resolve(image: "legacy:1")
            #expect(resolved.isLocal)
            try await expectEqual(
                lab.store.unpacked(image: "legacy:1", digest: resolved.digest).topChainID, image.chain)

            try await lab.push(image, "team/app", "v1")
            let path = lab.directory.path + "/oci.tar"
            let status = try OwnedProcess.run(
                "/usr/bin/skopeo",
                [
                    "copy", "--src-tls-verify=false", "docker://\(lab.registry)/team/app:v1",
                    "oci-archive:\(path):latest",
                ])
            expectEqual(status, 0)
            let nameless = await #expect(throws: ImageError.self) {
                _ = try await lab.store.importImages(archive: path, name: nil)
            }
            expectEqual(nameless?.reason.hint?.contains("--name"), true)
            let second = try await lab.store.importImages(archive: path, name: "web:1")
            expectEqual(second.map(\.name), ["docker.io/library/web:1"])
            let web = try await lab.store.resolve(image: "web:1")
            try await expectEqual(lab.store.unpacked(image: "web:1", digest: web.digest).topChainID, image.chain)

            let saved = lab.directory.path + "/saved.tar"
            let copy = try OwnedProcess.run(
                "/usr/bin/skopeo",
                [
                    "copy", "--src-tls-verify=false", "docker://\(lab.registry)/team/app:v1",
                    "docker-archive:\(saved):saved:3",
                ])
            expectEqual(copy, 0)
            let third = try await lab.store.importImages(archive: saved, name: nil)
            expectEqual(third.map(\.name), ["docker.io/library/saved:3"])
            try await lab.store.removeImage("saved:3")
            // The others share its layers.
            #expect(try await lab.store.unpacker.exists(image.chain))
        }
    }

    @Test
    func `two writes of one blob at once both succeed`() async throws {
        try await withLab { lab in
            let bytes = [UInt8](repeating: 7, count: 8 << 20), content = lab.store.content
            let blob = Descriptor(mediaType: MediaType.ociLayer, digest: Digest.of(bytes), size: Int64(bytes.count))
            let labels = ["containerd.io/gc.root": "test"]
            try await content.write(blob, labels: labels) { sink in
                try await sink(Array(bytes.dropLast()))
                try await content.write(bytes, as: blob, labels: labels)
                try await sink([7])
            }
            try await expectEqual(content.read(blob.digest, at: blob.size - 1, count: 2), [7])
        }
    }

    @Test
    func `a layer that an archive leaves out is the node's own, and named when it has gone`() async throws {
        try await withLab { lab in
            let image = lab.image(["base"])
            let layer = image.layers[0]
            let digest = Digest.of(layer)
            func rest(_ name: String) -> [UInt8] {
                let manifest = #"[{"Config":"c.json","RepoTags":["\#(name)"],"Layers":["layer.tar"]}]"#
                return TestTar.entry("c.json", image.config) + TestTar.entry("manifest.json", Array(manifest.utf8))
                    + TestTar.end
            }
            let type = MediaType.ociLayer
            let list =
                #"[{"path":"layer.tar","mediaType":"\#(type)","digest":"\#(digest)","size":\#(layer.count)}]"#
            let whole = try lab.directory.write("whole.tar", TestTar.entry("layer.tar", layer) + rest("one:1"))
            let part = try lab.directory.write(
                "part.tar", TestTar.entry(LeftOutLayer.list, Array(list.utf8)) + rest("two:1"))
            let first = try await lab.store.importImages(archive: whole, name: nil)
            let second = try await lab.store.importImages(archive: part, name: nil)
            expectEqual(second.map(\.name), ["docker.io/library/two:1"])
            expectEqual(first.map(\.digest), second.map(\.digest))

            for name in ["one:1", "two:1"] { try await lab.store.removeImage(name) }
            let gone = await #expect(throws: ImageError.self) {
                _ = try await lab.store.importImages(archive: part, name: nil)
            }
            expectEqual(gone?.reason.code, .imageNotFound)
            expectEqual(gone?.reason.message.contains(digest), true)
            #expect(try await lab.store.images().isEmpty)
        }
    }

    @Test
    func `what a place lacks, falsifies or breaks off comes from the next one, at last from the registry`() async throws
    {
        try await withLab { lab in
            let image = lab.image(["one", "two", "three"])
            let name = "\(lab.registry)/team/app:1"
            let second = Digest.of(image.layers[1])
            let given = Mutex<[String]>([])
            let sources = [
                image.source("half") { digest, bytes in
                    given.withLock { $0.append("half \(digest)") }
                    return digest == second ? nil : bytes
                },
                image.source("liar") { digest, bytes in
                    given.withLock { $0.append("liar \(digest)") }
                    return Array(bytes.reversed())
                },
                image.source("broken") { digest, _ in
                    given.withLock { $0.append("broken \(digest)") }
                    throw TestFailure("it went away")
                },
            ]
            let store = ImageStore(
                client: lab.client, snapshotter: "native", elsewhere: { _ in ImageSurvey(sources: sources) })
            // The registry was never given it.
            let missing = await #expect(throws: ImageError.self) {
                try await store.pull(image: name, digest: image.digest)
            }
            expectEqual(missing?.reason.code, .nodeDown, "it may come back: \(String(describing: missing))")
            expectEqual(missing?.reason.message.contains("broken, liar"), true)
            expectEqual(missing?.reason.message.hasPrefix("cannot copy image "), true)
            #expect(try await lab.store.images().isEmpty)

            try await lab.push(image, "team/app", "1")
            try await store.pull(image: name, digest: image.digest)
            try await expectEqual(store.unpacked(image: name, digest: image.digest).topChainID, image.chain)
            let said = given.withLock { $0 }
            #expect(said.contains("half \(image.digest)") && said.contains("half \(Digest.of(image.config))"))
            #expect(said.contains("liar \(second)") && said.contains("broken \(second)"))
            // Whoever failed once is left alone.
            expectEqual(Set(said.filter { !$0.hasPrefix("half") }).count, 2, "\(said)")
        }
    }

    @Test
    func `the copy of an imported image survives a lost connection to its only node`() async throws {
        try await withLab { lab in
            lab.stopRegistry()
            let (image, name) = (lab.image(["one", "two"]), "\(lab.registry)/team/app:1")
            let failing = Mutex(Set(image.layers.map { Digest.of($0) }))
            let source = image.source("a", importedAt: Timestamp(milliseconds: 1)) { digest, bytes in
                if failing.withLock({ $0.remove(digest) }) != nil { throw TestFailure("the connection was lost") }
                return bytes
            }
            let store = ImageStore(
                client: lab.client, snapshotter: "native", elsewhere: { _ in ImageSurvey(sources: [source]) })
            try await store.pull(image: name, digest: image.digest)
            try await expectEqual(store.unpacked(image: name, digest: image.digest).topChainID, image.chain)
        }
    }

    @Test
    func `an image that another node imported needs no registry, and is known as such afterwards`() async throws {
        try await withLab { lab in
            lab.stopRegistry()
            let image = lab.image(["one", "two"])
            let name = "\(lab.registry)/team/app:1"
            let at = Timestamp(milliseconds: 1_772_368_205_000)
            let source = image.source("a", importedAt: at)
            let asked = Mutex<[String]>([])
            let store = ImageStore(
                client: lab.client, snapshotter: "native",
                elsewhere: { reference in
                    asked.withLock { $0.append(reference) }
                    return ImageSurvey(sources: [source])
                })
            let resolved = try await store.resolve(image: name)
            expectEqual(resolved.digest, image.digest)
            #expect(resolved.isLocal)
            // It may have a newer one.
            expectEqual(resolved.doubt?.code, .registryUnreachable)
            #expect(try await store.declarations(of: name, digest: image.digest).volumes.isEmpty)
            try await store.pull(image: name, digest: image.digest)
            expectEqual(asked.withLock { $0 }.first, name)
            expectEqual(asked.withLock { Set($0.dropFirst()) }, ["\(lab.registry)/team/app@\(image.digest)"])
            #expect(store.arrivals.pulls.isEmpty)

            // Now this node gives it to others.
            let held = try #require(try await store.held(image: name))
            expectEqual(held.digest, image.digest)
            expectEqual(held.importedAt, at)
            expectEqual(held.arrival, nil)
            try await expectEqual(store.held(image: "other/app@\(image.digest)")?.digest, image.digest)
            try await expectEqual(store.held(image: "team//other/app@\(image.digest)"), nil)
            try await expectEqual(store.held(image: "\(lab.registry)/team/app:2"), nil)
            let layer = image.layers[0]
            let digest = Digest.of(layer)
            try await expectEqual(store.content.read(digest, at: 0, count: 1 << 20), layer)
            try await expectEqual(store.content.read(digest, at: 5, count: 7), Array(layer[5..<12]))
            try await expectEqual(store.content.read(digest, at: Int64(layer.count), count: 7), [])
            try await expectEqual(store.content.read(Digest.of([UInt8(1)]), at: 0, count: 7), nil)

            // Without the other one it is what is left of the import.
            let alone = try await lab.store.resolve(image: name)
            expectEqual(alone.digest, image.digest)
            expectEqual(alone.doubt?.code, .registryUnreachable)
        }
    }

    @Test
    func `a later node copies the blobs of a pull that has not ended`() async throws {
        try await withLab { lab in
            lab.stopRegistry()
            let image = lab.image(["one", "two"])
            var first = image.source("a")
            first.image.arrival = HeldImage.Arrival(turn: 0, receivedBytes: 1)
            let survey = ImageSurvey(sources: [first])
            let store = ImageStore(client: lab.client, snapshotter: "native", elsewhere: { _ in survey })
            try await store.pull(image: "\(lab.registry)/team/app:1", digest: image.digest)
            #expect(try await store.unpacker.exists(image.chain))
        }
    }

    @Test
    func `of nodes that need an image at the same time the later one waits for the first`() async throws {
        try await withLab { lab in
            // Its own registry would be asked in vain.
            lab.stopRegistry()
            let image = lab.image(["one"])
            let source = image.source("a")
            var coming = source
            coming.image.arrival = HeldImage.Arrival(turn: 0, receivedBytes: 1)
            coming.read = { _, _, _ in nil }
            let early = coming
            let questions = Mutex(0)
            let store = ImageStore(
                client: lab.client, snapshotter: "native",
                elsewhere: { _ in
                    let count = questions.withLock { count in
                        count += 1
                        return count
                    }
                    return ImageSurvey(sources: [count < 3 ? early : source])
                })
            try await store.pull(image: "\(lab.registry)/team/app:1", digest: image.digest)
            expectEqual(questions.withLock { $0 }, 3)
            #expect(try await store.unpacker.exists(image.chain))
        }
    }
}
