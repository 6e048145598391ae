// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Glibc
import HTTPClient
import Model
import TestSupport
import Testing

@testable import ContainerRuntime

/// A containerd and a registry of one test, in its own directory; both end with it.
final class ImageLab {
    let directory: OwnedDirectory
    let client: ContainerdClient
    let store: ImageStore
    let registry: String
    private let containerd: OwnedProcess
    private var registryProcess: OwnedProcess?
    private let port: UInt16

    static let isPossible =
        getuid() == 0
        && ["containerd", "docker-registry", "skopeo"].allSatisfy { (name: String) in
            access("/usr/bin/" + name, X_OK) == 0
        }

    init() async throws {
        directory = try OwnedDirectory()
        let path = directory.path
        let config = try directory.write(
            "containerd.toml",
            Array(
                """
                version = 2
                root = "\(path)/root"
                state = "\(path)/state"
                disabled_plugins = ["io.containerd.grpc.v1.cri"]
                [grpc]
                  address = "\(path)/c.sock"
                """.utf8))
        let log = open(path + "/containerd.log", O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
        defer { close(log) }
        containerd = try OwnedProcess("/usr/bin/containerd", ["-c", config], descriptors: [1: log, 2: log])
        guard try await eventually(30, { access(path + "/c.sock", F_OK) == 0 }) else {
            throw TestFailure("containerd did not start: see \(path)/containerd.log")
        }
        client = try ContainerdClient(address: path + "/c.sock")
        // A port nobody has now; the registry takes it at once.
        let probe = try HTTPTestServer { _, _ in }
        port = probe.port
        probe.stop()
        registry = "127.0.0.1:\(port)"
        store = ImageStore(client: client, snapshotter: "native")
        try await startRegistry()
    }

    func startRegistry() async throws {
        let path = "\(directory.path)/registry.yml"
        if readFile(path) == nil {
            _ = try directory.write(
                "registry.yml",
                Array(
                    """
                    version: 0.1
                    log: {level: error}
                    storage: {filesystem: {rootdirectory: \(directory.path)/registry}}
                    http: {addr: "\(registry)"}
                    """.utf8))
        }
        registryProcess = try OwnedProcess("/usr/bin/docker-registry", ["serve", path])
        let url = "http://\(registry)/v2/"
        guard try await eventually(30, { (try? await HTTPClient().send(HTTPRequest(url: url)))?.status == 200 }) else {
            throw TestFailure("docker-registry did not start")
        }
    }

    func stopRegistry() {
        registryProcess?.signal(SIGKILL)
        _ = registryProcess?.wait()
        registryProcess = nil
    }

    func end() async {
        await client.shutdown()
        stopRegistry()
        containerd.signal(SIGTERM)
        _ = containerd.wait()
    }

    // MARK: Images made by hand

    struct Made {
        var manifest: [UInt8]
        var config: [UInt8]
        var layers: [[UInt8]]
        var digest: String { Digest.of(manifest) }
        var chain: String { Digest.chain(layers.map { Digest.of($0) }) }
    }

    /// - Parameter architecture: nil for a config that names neither it nor the system.
    func image(_ texts: [String], architecture: String? = Platform.current.architecture) -> Made {
        let layers = texts.enumerated().map { number, text in
            TestTar.entry("file\(number)", Array(text.utf8)) + TestTar.end
        }
        let diffIDs = layers.map { "\"\(Digest.of($0))\"" }.joined(separator: ",")
        let config = Array(
            """
            {\(architecture.map { #""architecture":"\#($0)","os":"linux","# } ?? "")"config":{"Cmd":["/bin/x"],"Env":["A=b"]},\
            "rootfs":{"type":"layers","diff_ids":[\(diffIDs)]}}
            """.utf8)
        let list = layers.map {
            #"{"mediaType":"application/vnd.oci.image.layer.v1.tar","digest":"\#(Digest.of($0))","size":\#($0.count)}"#
        }
        let manifest = Array(
            """
            {"schemaVersion":2,"mediaType":"\(MediaType.ociManifest)","config":{"mediaType":"\(MediaType.ociConfig)",\
            "digest":"\(Digest.of(config))","size":\(config.count)},"layers":[\(list.joined(separator: ","))]}
            """.utf8)
        return Made(manifest: manifest, config: config, layers: layers)
    }

    func index(_ entries: [(Made, String)]) -> [UInt8] {
        let list = entries.map { image, architecture in
            """
            {"mediaType":"\(MediaType.ociManifest)","digest":"\(image.digest)","size":\(image.manifest.count),\
            "platform":{"os":"linux","architecture":"\(architecture)"}}
            """
        }
        return Array(
            #"{"schemaVersion":2,"mediaType":"\#(MediaType.ociIndex)","manifests":[\#(list.joined(separator: ","))]}"#
                .utf8)
    }

    func push(_ image: Made, _ repository: String, _ key: String) async throws {
        for blob in image.layers + [image.config] {
            let start = try await HTTPClient().send(
                HTTPRequest(method: "POST", url: "http://\(registry)/v2/\(repository)/blobs/uploads/"))
            let source = try #require(start.headers["Location"])
            let url = source + (source.contains("?") ? "&" : "?") + "digest=" + Digest.of(blob)
            let done = try await HTTPClient().send(
                HTTPRequest(
                    method: "PUT", url: url, headers: ["Content-Type": "application/octet-stream"], body: .bytes(blob)))
            expectEqual(done.status, 201)
        }
        try await put(image.manifest, MediaType.ociManifest, repository, key)
    }

    func put(_ manifest: [UInt8], _ type: String, _ repository: String, _ key: String) async throws {
        let done = try await HTTPClient().send(
            HTTPRequest(
                method: "PUT", url: "http://\(registry)/v2/\(repository)/manifests/\(key)",
                headers: ["Content-Type": type], body: .bytes(manifest)))
        expectEqual(done.status, 201)
    }
}

func withLab(_ body: (ImageLab) async throws -> Void) async throws {
    let lab = try await ImageLab()
    do { try await body(lab) } catch {
        await lab.end()
        throw error
    }
    await lab.end()
}

extension ImageLab.Made {
    /// Another node that has it.
    /// - Parameter change: what it gives of a blob; nil for one it lacks.
    func source(
        _ name: String, importedAt: Timestamp? = nil,
        _ change: @escaping @Sendable (_ digest: String, _ bytes: [UInt8]) throws -> [UInt8]? = { $1 }
    ) -> ImageSource {
        let blobs = Dictionary(
            ([manifest, config] + layers).map { (Digest.of($0), $0) }, uniquingKeysWith: { first, _ in first })
        let image = HeldImage(digest: digest, storedAt: Timestamp(milliseconds: 0), importedAt: importedAt)
        return ImageSource(name: name, image: image) { digest, offset, count in
            guard let blob = blobs[digest] else { return nil }
            return try change(digest, blob).map { Array($0.dropFirst(Int(offset)).prefix(count)) }
        }
    }
}
