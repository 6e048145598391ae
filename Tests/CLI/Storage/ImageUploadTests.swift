// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import Foundation
import Model
import Synchronization
import TestSupport
import Testing

@testable import CommandSupport

/// What of an archive of images goes to a node that has some of its layers.
struct ImageUploadTests {
    /// A node with one blob, that keeps what it is sent.
    private final class Node: Transport {
        private struct State {
            var replies: [APIReply]
            var asked: [String] = []
            var bodies: [Data] = []
        }

        private let blob: String
        private let state: Mutex<State>

        init(blob: String, replies: [APIReply]) {
            self.blob = blob
            state = Mutex(State(replies: replies))
        }

        var asked: [String] { state.withLock { $0.asked } }
        var bodies: [Data] { state.withLock { $0.bodies } }

        func send(_ request: APIRequest) async throws -> APIReply {
            guard case .file(let path) = request.body else {
                state.withLock { $0.asked.append(request.path) }
                return .ok(ItemList(items: [blob], index: 1))
            }
            let body = try #require(FileManager.default.contents(atPath: path))
            return state.withLock { state in
                state.bodies.append(body)
                return state.replies.removeFirst()
            }
        }

        func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> { AsyncThrowingStream { nil } }
        func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> { AsyncThrowingStream { nil } }
    }

    private static let sent = APIReply.ok(Sample.list(Sample.image))

    /// - Returns: digest of its layer that no name tells; the other one is called like its own.
    private func makeArchive(in directory: TemporaryDirectory) async throws -> String {
        let script = """
            old=$(printf 'long%.0s' $(seq 30)); mkdir -p $old blobs/sha256
            head -c 300001 /dev/zero >$old/layer.tar; head -c 400000 /dev/zero >new
            mv new blobs/sha256/$(sha256sum <new | cut -c -64); echo '[]' >manifest.json
            tar --format=posix -cf all.tar blobs $old manifest.json
            sha256sum <$old/layer.tar | cut -c -64
            """
        let output = try await Shell.run(["sh", "-ec", script], directory: directory.path).checked()
        return "sha256:\(output.text)"
    }

    /// - Returns: what is said meanwhile.
    private func send(_ path: String, to node: Node) async throws -> [String] {
        let upload = ImageUpload(client: Client(transport: node, namespace: nil))
        var notes: [String] = []
        _ = try await upload.send(path, name: nil, timeout: .seconds(10)) { notes.append($0) }
        return notes
    }

    @Test func `layers that the node has are named and not sent`() async throws {
        try await withTemporaryDirectory("upload") { directory in
            let digest = try await makeArchive(in: directory)
            let node = Node(blob: digest, replies: [Self.sent])
            let notes = try await send(directory.file("all.tar"), to: node)
            expectEqual(notes, ["skipping 292.9 KiB that the node already has"])
            #expect(node.asked.count == 1 && node.asked[0].contains(percentEncoded(digest)), "\(node.asked)")
            let part = try #require(node.bodies.first)
            expectEqual(node.bodies.count, 1)
            try part.write(to: URL(fileURLWithPath: directory.file("part.tar")))
            let script = "tar -tf part.tar | grep -v '/$'; tar -xOf part.tar hivemind-left-out.json"
            let lines = try await Shell.run(["sh", "-ec", script], directory: directory.path).checked().lines
            #expect(lines.count == 4 && lines[0] == "hivemind-left-out.json" && lines[2] == "manifest.json", "\(lines)")
            #expect(lines[1].hasPrefix("blobs/sha256/"), "\(lines)")
            let list = lines.last ?? ""
            #expect(list.contains(digest) && list.contains(#""size":300001"#) && list.contains("longlong"), "\(list)")
        }
    }

    @Test func `all is sent when a layer has gone meanwhile`() async throws {
        try await withTemporaryDirectory("upload") { directory in
            let digest = try await makeArchive(in: directory)
            let gone = APIReply.problem(Problem(.imageNotFound, "layer \(digest) was left out"))
            let node = Node(blob: digest, replies: [gone, Self.sent])
            let notes = try await send(directory.file("all.tar"), to: node)
            expectEqual(notes.last, "the node needs the complete image; uploading all layers")
            expectEqual(node.bodies.last, FileManager.default.contents(atPath: directory.file("all.tar")))
        }
    }

    @Test func `a node that cannot list its layers gets the whole archive`() async throws {
        try await withTemporaryDirectory("upload") { directory in
            _ = try await makeArchive(in: directory)
            let path = directory.file("all.tar")
            let daemon = FakeDaemon().on("POST /v1/images/import", Self.sent)
            let result = await hivemind("image", "import", path, daemon: daemon)
            #expect(result.status == 0 && daemon.requests.last?.body == .file(path), "\(result)")
        }
    }

    @Test func `a tar file that is not an image archive is named, with a hint for root file systems`() async throws {
        try await withTemporaryDirectory("upload") { directory in
            _ = try await makeArchive(in: directory)
            let path = directory.file("all.tar")
            let problem: Problem = Problem(.imageInvalid, "reworded").because(.notImageArchive)
            let daemon = FakeDaemon().on("POST /v1/images/import", .problem(problem))
            let result = await hivemind("image", "import", path, daemon: daemon)
            #expect(result.err.contains("\(path): \(problem.detail)"), "\(result)")
            #expect(result.err.contains("hivemind image import FILE NAME"), "\(result)")
        }
    }

    @Test func `an image is taken from a program of this machine`() async throws {
        try await withTemporaryDirectory("upload") { directory in
            let script: String = "#!/bin/sh\necho \"$@\" >\"${0%/*}/asked\"\necho image >\"$3\"\n"
            try await directory.writeProgram(script, to: "docker")
            let daemon = FakeDaemon().on("POST /v1/images/import", Self.sent)
            let result = await hivemind(
                "image", "import", "app:1", "--from", "docker", daemon: daemon,
                options: .init(environment: ["PATH": directory.path]))
            #expect(result.status == 0 && daemon.log == ["POST /v1/images/import"], "\(result)")
            #expect(try directory.read("asked").hasSuffix(" app:1\n"))
            let system = await hivemind("image", "import", "app:1", "team/app", "--from", "docker", daemon: daemon)
            #expect(system.status == 2 && system.err.contains("cannot use --from"), "\(system)")
        }
    }
}
