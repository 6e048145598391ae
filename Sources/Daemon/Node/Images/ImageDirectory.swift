// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import Logging
internal import Model
internal import Replication
internal import Store
internal import Synchronization

/// Records which repositories each node may have images of, so that a search in a large cluster asks only those nodes.
final class ImageDirectory: NodeLoop {
    /// Short hashes of the names bound the size. A hash that is listed needlessly costs only a call.
    static let records: RecordType<NodeID, Set<UInt64>> = RecordType(
        "node_images", coding: .snakeCase, owner: { .node($0) })

    let calls: NodeCalls
    private let core: CoreOwner
    private let runtime: any Runtime
    private let hashes: Mutex<Set<UInt64>> = Mutex([])
    private let hasListed: Atomic<Bool> = Atomic(false)

    init(calls: NodeCalls, core: CoreOwner, runtime: any Runtime) {
        self.calls = calls
        self.core = core
        self.runtime = runtime
    }

    var pace: Pace { .state(every: .seconds(2), core.proposals) }

    func report(_ error: any Error) {
        calls.log.debug("cannot record the images of this node", metadata: ["error": "\(error)"])
    }

    private static func hash(_ image: String) -> UInt64 {
        StableHash.of(((try? ImageReference(image))?.name ?? image).utf8) % 4093
    }

    func add(_ images: [String]) async {
        hashes.withLock { $0.formUnion(images.map(Self.hash)) }
        // Two writes may conflict. The loop repeats one that still fails.
        for _ in 1...3 where (try? await round()) != nil { return }
    }

    func round() async throws -> Wake {
        guard core.consensus.size.isLarge else { return .onWrite }
        if !hasListed.load(ordering: .acquiring) {
            let stored: [UInt64] = try await runtime.images().map { Self.hash($0.name) }
            hashes.withLock { $0.formUnion(stored) }
            hasListed.store(true, ordering: .releasing)
        }
        let old = try await calls.state.read { [calls] in try $0.get(Self.records, calls.own) }
        let all: Set<UInt64> = hashes.withLock { $0.union(old?.value ?? []) }
        if all != old?.value {
            let change = ChangeRecords([try Self.records.put(calls.own, all, over: old)])
            try await core.propose(.changeRecords(change), as: .duty("node registration"), deadline: .seconds(3))
        }
        return .onWrite
    }

    /// - Returns: nil if all nodes must be asked.
    func holders(of image: String) async -> Set<NodeID>? {
        guard core.consensus.size.isLarge, (try? await core.readBarrier(deadline: .seconds(2))) != nil else {
            return nil
        }
        let hash: UInt64 = Self.hash(image)
        return try? await calls.state.read { view in
            try Set(view.nodes().map(\.id).filter { try view.get(Self.records, $0)?.value.contains(hash) != false })
        }
    }
}
