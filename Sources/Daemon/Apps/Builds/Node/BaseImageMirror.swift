// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import BaseText
internal import ClusterAdmin
internal import ContainerRuntime
internal import DaemonSupport
internal import Glibc
internal import HTTPAPI
internal import HTTPClient
internal import Model
internal import Programs
internal import Replication
internal import Synchronization

/// A registry mirror in a builder's network. BuildKit gets its base images here, with the cluster's imported images, mirrors
/// and logins. After an error, it asks the image's own registry.
final class BaseImageMirror: Sendable {
    /// A build that is running.
    struct User: Sendable {
        var terms: BuildTerms
        var pull: PullPolicy
    }

    /// `HEAD` or `GET /v2/REPOSITORY/(manifests|blobs)/REFERENCE?ns=REGISTRY`.
    struct Request {
        var wantsBody: Bool
        var isBlob: Bool
        var reference: String
        /// The full name of the image whose manifest is requested.
        var image: String
        var key: String

        init?(head: String) {
            let lines = head.replacingBytes("\r", with: "").splitBytes(at: "\n")
            let words = (lines.first ?? "").splitBytes(at: " ")
            guard words.count == 3, ["GET", "HEAD"].contains(words[0]) else { return nil }
            let target = words[1].replacingBytes("%3A", with: ":").splitBytes(at: "?")
            let path = (target.first ?? "").splitBytes(at: "/")
            guard target.count == 2, target[1].hasBytePrefix("ns="), path.count >= 4 else { return nil }
            (wantsBody, isBlob, reference) = (words[0] == "GET", path[path.count - 2] == "blobs", path[path.count - 1])
            let repository = ([String(target[1].dropFirst(3))] + path.dropFirst().dropLast(2)).joined(separator: "/")
            image = repository + (reference.containsBytes(":") ? "@" : ":") + reference
            key = lines.first { $0.hasBytePrefix("Hivemind-Key: ") }.map { String($0.dropFirst(14)) } ?? ""
        }
    }

    private static let connectionsMax: Int = 64
    private static let blobsMax: Int = 20_000

    private let backend: NodeBackend
    private let runtime: ContainerdRuntime
    private let listener: ConnectedSocket
    /// The steps of a build share the builder's network, and must not get the cluster's images.
    private let key: String = newID() + newID()
    private let users: Mutex<[UInt64: User]> = Mutex([:])
    /// Those of the images that builds have resolved. Knowing a digest must not give a namespace another's layer.
    private let blobs: Mutex<[String: ImageBlob]> = Mutex([:])
    private let connections: Atomic<Int> = Atomic(0)

    /// - Parameter pid: of a process in the builder's job.
    init(_ backend: NodeBackend, pid: Int32, cache: String) async throws {
        guard let runtime = backend.effects.runtime as? ContainerdRuntime else { throw Builder.simulated }
        let (socket, port) = try await runtime.listen(inNetworkOf: pid)
        (self.backend, self.runtime, listener) = (backend, runtime, ConnectedSocket(descriptor: socket))
        let host = "[host.\"http://127.0.0.1:\(port)\"]"
        let settings = "\(host)\ncapabilities = [\"pull\", \"resolve\"]\nheader = { Hivemind-Key = \"\(key)\" }\n"
        guard BuildCache.write(settings, to: "hosts.toml", in: cache) else {
            throw APIServerError.system("write", "\(cache)/hosts.toml", errno)
        }
        Task { await accept() }
    }

    func close() { listener.shutDown() }

    /// - Parameter user: nil when the build has ended.
    func set(_ user: User?, id: UInt64) { users.withLock { $0[id] = user } }

    private func accept() async {
        await withDiscardingTaskGroup { group in
            while let socket = await listener.accept() {
                guard connections.load(ordering: .relaxed) < Self.connectionsMax else { continue }
                connections.add(1, ordering: .relaxed)
                group.addTask {
                    defer { self.connections.subtract(1, ordering: .relaxed) }
                    // BuildKit reports a broken connection.
                    try? await self.answer(socket)
                }
            }
            group.cancelAll()
        }
    }

    private func answer(_ socket: ConnectedSocket) async throws {
        func reply(_ status: String, _ headers: [String] = ["Content-Length: 0"]) async throws {
            let lines = ["HTTP/1.1 \(status)", "Connection: close"] + headers + ["", ""]
            try await socket.write(Array(lines.joined(separator: "\r\n").utf8))
        }
        guard let request = await socket.readHead().flatMap(Request.init),
            ConstantTime.isEqual(Array(request.key.utf8), Array(key.utf8))
        else {
            return try await reply("403 Forbidden")
        }
        let blob: ImageBlob
        do {
            guard let found = try await find(request) else { return try await reply("404 Not Found") }
            blob = found
        } catch {
            // BuildKit shows the text of the status, and does not repeat a request with this code.
            let problem = backend.problem(for: error) as? Problem
            let text = [problem?.detail ?? failureText(error), problem?.hint].compactMap(\.self).joined(separator: "; ")
            let printable = text.utf8.prefix(1_000).map { $0 < 32 ? 32 : $0 }
            return try await reply("424 \(String(utf8: printable))")
        }
        let type = request.isBlob ? "application/octet-stream" : blob.mediaType.filter { !$0.isNewline }
        try await reply(
            "200 OK",
            ["Content-Type: \(type)", "Content-Length: \(blob.sizeBytes)", "Docker-Content-Digest: \(blob.digest)"])
        for offset in stride(from: 0, to: request.wantsBody ? blob.sizeBytes : 0, by: 1 << 20) {
            guard let bytes = try await runtime.read(blob: blob.digest, at: offset, count: 1 << 20) else { return }
            try await socket.write(bytes)
        }
    }

    private func find(_ request: Request) async throws -> ImageBlob? {
        // The node may have removed the image since an earlier build resolved it.
        if let known = blobs.withLock({ $0[request.reference] }),
            try await runtime.read(blob: known.digest, at: 0, count: 1) != nil
        {
            return known
        }
        // The builds of one cache have the same rights.
        let running = users.withLock { Array($0.values) }
        guard !request.isBlob, let user = running.first(where: { $0.pull == .always }) ?? running.first else {
            return nil
        }
        let base = try await ImageLibrary(backend).baseImage(request.image, for: user.terms, pull: user.pull)
        let found = try await runtime.blobs(of: base.storedName, digest: base.digest)
        blobs.withLock { blobs in
            if blobs.count > Self.blobsMax { blobs = [:] }
            for blob in found { blobs[blob.digest] = blob }
        }
        return found.first
    }
}

extension ImageLibrary {
    func baseImage(_ name: String, for terms: BuildTerms, pull: PullPolicy) async throws -> BaseImage {
        try await HTTPClient.$share.withValue(terms.downloadShare) {
            try await baseImage(name, for: terms.caller, owner: terms.owner, lender: terms.lender, pull: pull)
        }
    }
}
