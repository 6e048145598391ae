// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import HTTPClient
import Model
import Synchronization
import Testing

@testable import ContainerRuntime

/// Images that leave a node: as archives, and to registries.
struct ImageGoingOutTests {
    private static func blob(_ text: String, _ type: String = MediaType.ociLayer) -> (Descriptor, [UInt8]) {
        let bytes = Array(text.utf8)
        return (Descriptor(mediaType: type, digest: Digest.of(bytes), size: Int64(bytes.count)), bytes)
    }

    private static let config = blob(
        """
        {"architecture":"\(Platform.current.architecture)","os":"linux","created":"2026-01-02T03:04:05Z","author":"ada",
        "config":{"Cmd":["/serve"],"Labels":{"some_key":"1"}},"rootfs":{"type":"layers","diff_ids":["\(layer.0.digest)"]},
        "history":[{"created_by":"ADD files","created":"2026-01-02T03:04:05Z"},{"created_by":"CMD serve","empty_layer":true}]}
        """, MediaType.ociConfig)
    private static let layer = blob("not a real layer")

    private func image(_ name: String) throws -> StoredImage {
        let manifest = Manifest(
            schemaVersion: 2, mediaType: MediaType.ociManifest, config: Self.config.0,
            layers: [Self.layer.0, Self.layer.0])
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        let bytes = Array(try encoder.encode(manifest))
        let descriptor = Descriptor(
            mediaType: MediaType.ociManifest, digest: Digest.of(bytes), size: Int64(bytes.count))
        return StoredImage(
            reference: try ImageReference(name), target: descriptor, manifestDescriptor: descriptor,
            manifestBytes: bytes, manifest: manifest, configBytes: Self.config.1)
    }

    @Test func `an archive of two names has every blob once, and is read back`() throws {
        var bytes: [UInt8] = []
        for part in try SavedImages([try image("web:1"), try image("registry:5000/team/web:2")]).parts() {
            switch part {
            case .bytes(let more): bytes += more
            case .blob(let digest, let size):
                let content = [Self.config, Self.layer].first { $0.0.digest == digest }?.1 ?? []
                expectEqual(content.count, Int(size))
                bytes += content
            }
        }
        let directory = try OwnedDirectory()
        let tar = try TarArchive(path: try directory.write("saved.tar", bytes))
        expectEqual(tar.entries.keys.count { $0.hasPrefix("blobs/") && !$0.hasSuffix("/") }, 3)
        let archive = try ImageArchive(path: directory.path + "/saved.tar", platform: .current)
        expectEqual(archive.images.map(\.name), ["docker.io/library/web:1", "registry:5000/team/web:2"])
        #expect(tar.entries["manifest.json"] != nil, "for those that do not know the layout")
    }

    @Test func `what an image says of itself is told, steps without files have no size`() throws {
        let details = try ImageDetails(try image("web:1"))
        expectEqual(details.command, ["/serve"])
        expectEqual(details.author, "ada")
        expectEqual(details.labels, ["some_key": "1"])
        expectEqual(details.platform, "linux/\(Platform.current.architecture)")
        expectEqual(details.layers.count, 2)
        expectEqual(details.history.map(\.sizeBytes), [Self.layer.0.size, 0])
        expectEqual(details.createdAt, Timestamp("2026-01-02T03:04:05Z"))
    }

    @Test(arguments: [
        ("/v2/a/uploads/1?state=x", "https://r:5000/v2/a/uploads/1?state=x", true),
        ("https://r:5000/up", "https://r:5000/up", true),
        // A proxy ended TLS before it.
        ("http://R:5000/up", "https://r:5000/up", true),
        ("https://storage.example/up", "https://storage.example/up", false),
    ])
    func `an upload goes where the registry says, and only the registry sees its login`(
        location: String, url: String, isOwn: Bool
    ) throws {
        let place = try #require(UploadPlace(location, base: "https://r:5000"))
        expectEqual(place.url, url)
        expectEqual(place.isOwnHost, isOwn)
        #expect(place.finished("sha256:ab").hasSuffix("\(url.contains("?") ? "&" : "?")digest=sha256%3Aab"))
    }

    @Test(arguments: [
        ("/end", "https://storage.example/end", false),
        ("https://storage.example/end", "https://storage.example/end", false),
        ("https://r:5000/end", "https://r:5000/end", true),
    ])
    func `what a storage calls its own host is not the registry's`(location: String, url: String, isOwn: Bool) throws {
        let place = try #require(UploadPlace(location, base: "https://r:5000", asked: "https://storage.example"))
        expectEqual(place.url, url)
        expectEqual(place.isOwnHost, isOwn)
    }

    @Test(arguments: ["", " ", "//other/up", "https://", "https://user@r:5000/up"])
    func `what is no place is refused`(location: String) { expectEqual(UploadPlace(location, base: "https://r"), nil) }

    /// Takes what is pushed to it.
    private final class Shelf: Sendable {
        struct State {
            var blobs: [String: [UInt8]] = [:]
            var pending: [UInt8] = []
            /// So many uploads fail first.
            var failures: Int
        }

        private let state: Mutex<State>

        init(failures: Int = 0) { state = Mutex(State(failures: failures)) }

        subscript(name: String) -> [UInt8]? { state.withLock { $0.blobs[name] } }

        func serve() throws -> HTTPTestServer {
            try HTTPTestServer { [self] request, connection in
                let (status, location) = state.withLock { Self.answer(request, &$0) }
                connection.answer(status, location.map { ["Location": $0] } ?? [:])
            }
        }

        private static func answer(_ request: HTTPTestServer.Request, _ state: inout State) -> (Int, String?) {
            let last = request.path.split(separator: "/").last.map(String.init) ?? ""
            switch request.method {
            case "HEAD": return (state.blobs[last] == nil ? 404 : 200, nil)
            case "POST": return (202, "/v2/upload/1?n=1")
            case "PATCH":
                state.failures -= 1
                guard state.failures < 0 else { return (500, nil) }
                state.pending = request.body
                return (202, "/v2/upload/1?n=2")
            case "PUT" where request.path.contains("digest="):
                let digest = Digest.of(state.pending)
                guard request.path.hasSuffix(digest.replacing(":", with: "%3A")) else { return (400, nil) }
                state.blobs[digest] = state.pending
                return (201, nil)
            case "PUT":
                state.blobs[last] = request.body
                return (201, nil)
            default: return (200, nil)
            }
        }
    }

    @Test func `a blob is sent in pieces, again after a failure, and not at all when it is there`() async throws {
        let bytes = (0..<3_000_000).map { UInt8(truncatingIfNeeded: $0 * 7) }
        let descriptor = Descriptor(mediaType: MediaType.ociLayer, digest: Digest.of(bytes), size: Int64(bytes.count))
        let shelf = Shelf(failures: 1)
        let server = try shelf.serve()
        defer { server.stop() }
        let client = RegistryClient(http: HTTPClient())
        let reference = try ImageReference("\(server.host)/web:1")
        func push() async throws -> Bool {
            try await client.push(descriptor, of: reference, to: reference) { offset in
                Array(bytes[Int(offset)..<min(Int(offset) + 1 << 20, bytes.count)])
            }
        }
        #expect(try await push())
        expectEqual(shelf[descriptor.digest], bytes)
        #expect(try await !push())
        let manifest = Descriptor(mediaType: MediaType.ociManifest, digest: Digest.of([1]), size: 1)
        try await client.push(manifest: [1], manifest, to: reference)
        expectEqual(shelf["1"], [1])
        expectEqual(server.requests.last?.headers["content-type"], MediaType.ociManifest)
    }

    @Test(arguments: [false, true])
    func `a storage that takes the bytes for a registry never sees its login`(asksForOne: Bool) async throws {
        let storage = try HTTPTestServer { request, connection in
            if asksForOne { return connection.answer(401, ["WWW-Authenticate": "Basic realm=\"storage\""]) }
            connection.answer(request.method == "PUT" ? 201 : 202, ["Location": "/end"])
        }
        defer { storage.stop() }
        let registry = try HTTPTestServer { request, connection in
            guard request.headers["authorization"] != nil else {
                return connection.answer(401, ["WWW-Authenticate": "Basic realm=\"registry\""])
            }
            connection.answer(request.method == "HEAD" ? 404 : 202, ["Location": "\(storage.url)/up"])
        }
        defer { registry.stop() }
        let client = RegistryClient(http: HTTPClient())
        client.useLogins { _, refused in
            refused == nil ? RegistryLogin(username: "ada", secret: Secret("open sesame")) : nil
        }
        let reference = try ImageReference("\(registry.host)/web:1")
        let isSent = try? await client.push(Self.layer.0, of: reference, to: reference) { _ in Self.layer.1 }
        expectEqual(isSent, (asksForOne ? nil : true))
        #expect(!storage.requests.isEmpty && storage.requests.allSatisfy { $0.headers["authorization"] == nil })
    }

    @Test func `bytes that cannot be had are the reason, not what the registry makes of it`() async throws {
        let server = try Shelf().serve()
        defer { server.stop() }
        let reference = try ImageReference("\(server.host)/web:1")
        let error = await #expect(throws: ImageError.self) {
            _ = try await RegistryClient(http: HTTPClient()).push(Self.layer.0, of: reference, to: reference) { _ in
                throw ImageError(.imageNotFound, "it was removed")
            }
        }
        expectEqual(error?.reason.message, "it was removed")
    }
}
