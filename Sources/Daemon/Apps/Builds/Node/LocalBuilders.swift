// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import ContainerRuntime
internal import DaemonSupport
internal import FeatureAPI
internal import Model
internal import Synchronization

/// The builders of this node, one for each cache that is in use.
final class LocalBuilders: Sendable {
    private let backend: NodeBackend
    private let configuration: DaemonConfiguration
    private let builders: Mutex<[String: WarmBuilder]> = Mutex([:])

    init(backend: NodeBackend, configuration: DaemonConfiguration) {
        (self.backend, self.configuration) = (backend, configuration)
    }

    var isBusy: Bool { builders.withLock { $0.values.contains(where: \.isBusy) } }

    /// Connects a client to its builder, which starts if needed. Returns when the client has closed its connection.
    func serve(_ terms: BuildTerms, to client: BuildClient) async throws {
        let name = BuildCache.name(key: terms.cacheKey, namespace: terms.namespace)
        let cache = "\(BuildCache.root(in: configuration.dataDirectory))/\(name)"
        while !BuildCache.beginUse(cache) { try await Task.sleep(for: .milliseconds(50)) }
        defer { BuildCache.endUse(cache) }
        let log: BuildLog = { try await client.report(BuildEvent(log: $0)) }
        var isServed = false
        while !isServed {
            let builder = try await join(cache, terms, log: log)
            do {
                if let mirror = try await builder.waitUntilRunning(log: log) {
                    isServed = true
                    let proxy = BuildKitProxy(
                        backend: backend, terms: terms, client: client, builder: builder, mirror: mirror)
                    try await proxy.run(in: try BuildDirectory(configuration))
                }
            } catch {
                await builder.leave()
                throw error
            }
            await builder.leave()
        }
    }

    private func join(_ cache: String, _ terms: BuildTerms, log: BuildLog) async throws -> WarmBuilder {
        var hasReported = false
        while true {
            let (builder, hasJoined) = builders.withLock { builders in
                builders = builders.filter { !$0.value.hasEnded }
                if let running = builders[cache] { return (running, running.join(terms.limits)) }
                let builder = WarmBuilder(cache: cache, limits: terms.limits)
                builders[cache] = builder
                let hasJoined = builder.join(terms.limits)
                let run = BuilderRun(backend: backend, configuration: configuration, terms: terms, builder: builder)
                // It outlives this build, and so has none of its rights and shares. It ends when it is idle.
                Task.detached { await run.perform() }
                return (builder, hasJoined)
            }
            if hasJoined { return builder }
            if builder.isBusy, !hasReported {
                hasReported = true
                try await log("waiting for another build to finish: it uses the same cache with other limits\n")
            }
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}
