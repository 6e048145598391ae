// SPDX-License-Identifier: Apache-2.0
internal import Backend
package import BaseText
package import Model
internal import Replication
internal import Store
internal import Synchronization

/// The configurations of images, by digest. A task's image may be stored only on that task's node.
package final class ImageConfigs: Sendable {
    private enum Call: NodeCall {
        case dockerImageConfig(digest: String)

        struct Answer: Codable, Sendable { var config: String? }
    }

    private struct Cache {
        var configs: [String: JSONValue] = [:]
        var bytes: Int = 0
        /// Nodes that did not answer are not asked again before this time.
        var silent: [NodeID: ContinuousClock.Instant] = [:]
    }

    private static let documentBytesMax: Int = 512 << 10
    private static let cacheBytesMax: Int = 8 << 20
    private static let valuesMax: Int = 10_000
    private let backend: NodeBackend
    private let cache: Mutex<Cache> = Mutex(Cache())

    init(backend: NodeBackend) {
        self.backend = backend
        backend.calls.register(Call.self) { [runtime = backend.effects.runtime] call, _ in
            switch call {
            case .dockerImageConfig(let digest): Call.Answer(config: try await Self.read(digest, runtime)?.jsonText)
            }
        }
    }

    /// The OCI configuration with an added member `size`; nil if neither this node nor `node` can supply it.
    package func document(_ digest: String, on node: NodeID? = nil) async -> JSONValue? {
        if let known = cache.withLock({ $0.configs[digest] }) { return known }
        var found: JSONValue? = try? await Self.read(digest, backend.effects.runtime)
        if found == nil, let node, node != backend.identity.id,
            cache.withLock({ $0.silent[node].map { $0 < .now } ?? true }),
            let row = try? await backend.state.read({ try $0.node(node) }), row.liveness == .ready
        {
            let call: Call = .dockerImageConfig(digest: digest)
            let answer: Call.Answer? = try? await backend.calls.ask(call, of: row, deadline: .seconds(2))
            if answer == nil { cache.withLock { $0.silent[node] = .now + .seconds(3) } }
            found = answer?.config.flatMap { JSONValue(parsing: $0) }
        }
        guard let found else { return nil }
        let text = found.jsonText.utf8
        // A parsed value takes much more memory than its text.
        let bytes = text.count + 150 * Self.valueCount(text)
        cache.withLock { cache in
            if cache.bytes > Self.cacheBytesMax { cache = Cache() }
            cache.configs[digest] = found
            cache.bytes += bytes
        }
        return found
    }

    /// The `config` member of each container's image, by digest.
    func configs(of containers: [DockerContainer]) async -> [String: JSONValue] {
        var nodes: [String: NodeID] = [:]
        for container in containers {
            guard let digest = container.spec.imageDigest, container.isUp || nodes[digest] == nil else { continue }
            nodes[digest] = container.node
        }
        return await withTaskGroup(of: (String, JSONValue?).self) { group in
            var found: [String: JSONValue] = [:]
            for (count, (digest, node)) in nodes.enumerated() {
                if count >= 16, let (done, config) = await group.next() { found[done] = config }
                group.addTask { (digest, await self.document(digest, on: node).map { $0["config"] ?? [:] }) }
            }
            for await (done, config) in group { found[done] = config }
            return found
        }
    }

    /// An upper bound.
    private static func valueCount(_ json: some Sequence<UInt8>) -> Int {
        json.count { $0 == UInt8(ascii: ",") || $0 == UInt8(ascii: "{") || $0 == UInt8(ascii: "[") }
    }

    private static func read(_ digest: String, _ runtime: any Runtime) async throws -> JSONValue? {
        func blob(_ digest: String?) async throws -> JSONValue? {
            guard let digest, let bytes = try await runtime.read(blob: digest, at: 0, count: documentBytesMax) else {
                return nil
            }
            guard valueCount(bytes) <= valuesMax else { return nil }
            return JSONValue(parsing: String(decoding: bytes, as: UTF8.self))
        }
        var manifest: JSONValue? = try await blob(digest)
        // An index may name another index.
        for _ in 0..<2 {
            guard let entries = manifest?["manifests"]?.array else { break }
            let own: JSONValue? = entries.first { entry in
                guard let platform = entry["platform"] else { return true }
                return "\(platform["os"]?.text ?? "")/\(platform["architecture"]?.text ?? "")" == NodePlatform.own
            }
            manifest = try await blob(own?["digest"]?.text)
        }
        guard case .object(var config)? = try await blob(manifest?["config"]?["digest"]?.text) else { return nil }
        config["size"] = .integer((manifest?["layers"]?.array ?? []).reduce(0) { $0 &+ ($1["size"]?.integer ?? 0) })
        return .object(config)
    }
}
