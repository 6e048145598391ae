// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import ClusterAdmin
internal import ContainerRuntime
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import Replication
package import Sessions
internal import Store
internal import Synchronization

enum BuilderCall: NodeCall {
    struct Answer: SessionAnswer {
        var session: UInt64?
    }

    case openBuilder(BuildTerms)
}

/// Connects a client of any node to the builder that has its cache.
extension Builder {
    package func register(sessions: ServedSessions) {
        backend.calls.register(BuilderCall.self) { call, member in
            guard case .openBuilder(let terms) = call else { return BuilderCall.Answer() }
            let session = BuildSession { try await local.serve(terms, to: $0) }
            return BuilderCall.Answer(session: try await sessions.add(session, for: member))
        }
    }

    /// Returns when the client has closed its connection. This node has each image before the client hears of it.
    package func connect(_ terms: BuildTerms, to given: BuildClient) async throws {
        guard runsContainers else { throw Self.simulated }
        // The connection for the files must find the builder that the connection for the calls has just started.
        if terms.sessionHeaders != nil { try await backend.catchUp() }
        let nodes = try await backend.state.read { try Self.nodes(for: terms, own: backend.identity.id, $0) }
        let isReady = Mutex(false)
        var client = given
        client.report = { event in
            if event.ready == true { isReady.withLock { $0 = true } }
            try await given.report(event)
        }
        for node in nodes {
            do {
                guard node.id != backend.identity.id else { return try await local.serve(terms, to: client) }
                return try await relay(terms, to: client, from: node)
            } catch let problem as Problem
                where problem.code == .runtimeUnavailable && node.id != nodes.last?.id && !isReady.withLock({ $0 })
            {
                try await given.report(BuildEvent(log: "\(problem.detail); trying another node\n"))
            }
        }
    }

    private static func nodes(for terms: BuildTerms, own: NodeID, _ view: StateView) throws -> [NodeRow] {
        let jobs = try view.jobs(namespace: terms.namespace, name: BuildJob.name, limit: 100)
        let cached = jobs.lazy.filter { $0.spec.service.labels[BuildCache.label] == terms.cacheKey }
            .compactMap { try? view.tasks(app: $0.key).last?.node }.first
        return try candidates(among: try view.nodes(), own: own, cached: cached)
    }

    /// The node of the last builder with the same cache, this node, and then others, because a node may be full.
    static func candidates(among nodes: [NodeRow], own: NodeID, cached: NodeID?) throws -> [NodeRow] {
        func rank(_ node: NodeRow) -> Int { node.id == cached ? 0 : node.id == own ? 1 : 2 }
        let usable: [NodeRow] = nodes.filter { node in
            // The load of a build can delay its node's heartbeats. Any other node would start with an empty cache.
            let isAlive: Bool = node.liveness == .ready || node.liveness == .suspect && rank(node) < 2
            let canRun: Bool = isAlive && node.availability == .active && node.taints.isEmpty
            return canRun && (node.id == own || node.platform == NodePlatform.own)
        }
        let ranked = usable.sorted { (rank($0), $0.name) < (rank($1), $1.name) }
        guard !ranked.isEmpty else {
            throw Problem(
                .runtimeUnavailable,
                "no node can run the builder: it needs a ready \(NodePlatform.own) node without taints",
                hint: "see `hivemind node ls`")
        }
        return Array(ranked.prefix(3))
    }

    private func relay(_ terms: BuildTerms, to client: BuildClient, from node: NodeRow) async throws {
        let session = try await RemoteSession.open(
            BuilderCall.openBuilder(terms), on: node, of: "the builder", backend.calls)
        var sending: Task<Void, any Error>?
        defer {
            sending?.cancel()
            Task { await session.close() }
        }
        do {
            while let piece = try await session.read() {
                // A client that has its result leaves without reading the builder's last frames.
                if case .output(let bytes) = piece { try? await client.write(bytes) }
                guard case .errorOutput(let bytes) = piece else { continue }
                var event = try JSON.decode(BuildEvent.self, from: Data(bytes))
                if let images = event.images {
                    event.images?.items = try await terms.caller.storingImages { try await fetch(images.items) }
                }
                try await client.report(event)
                guard event.ready == true, sending == nil else { continue }
                sending = Task {
                    while let bytes = await client.read() { try await session.write(all: bytes) }
                    try await session.endInput()
                }
            }
        } catch let error as PeerError {
            throw Problem(
                .runtimeUnavailable, "node `\(node.name)`, which runs the builder, is not responding: \(error.message)",
                hint: "build again; another node will take over")
        }
    }

    /// Copies the layers that this node lacks.
    private func fetch(_ images: [ImageSummary]) async throws -> [ImageSummary] {
        var copies: [ImageSummary] = []
        for var image in images {
            let name = ScopedName(owner: image.namespace, name: image.name).description
            do {
                try await backend.effects.runtime.pull(image: name, digest: image.digest)
                // The node may have had the content already, while its name pointed to another build.
                let reference = try ImageReference(name)
                _ = try await backend.effects.runtime.tagImage("\(reference.name)@\(image.digest)", as: name)
            } catch { throw backend.problem(for: error) }
            image.node = backend.identity.name
            copies.append(image)
        }
        return copies
    }
}
