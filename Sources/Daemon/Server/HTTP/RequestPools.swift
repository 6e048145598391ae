// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The pools that all listeners of a node share.
struct RequestPools: Sendable {
    /// A body up to this size needs no slot.
    private static let smallBodyBytes: Int64 = 128 << 10
    private static let patience = Duration.seconds(30)

    private let streams: CallerPool
    private let bodies = CallerPool(of: "large requests", capacity: 128)
    private let uploads = CallerPool(of: "uploads", capacity: 16)
    private let bodyBytes: BodyBudget = BodyBudget(capacity: 8 << 20, patience: RequestPools.patience)
    private let bodyValues: BodyBudget = BodyBudget(capacity: 100_000, patience: RequestPools.patience)
    private let modelBytes: BodyBudget = BodyBudget(capacity: 24 << 20, patience: RequestPools.patience)

    init(_ limits: RequestLimits) { streams = CallerPool(of: "streams", capacity: limits.streamsMax) }

    /// - Parameter isForModel: such a request is not decoded and takes long, so it has a larger budget of its own.
    func bodyShare(of caller: Caller, isForModel: Bool = false) -> BodyShare {
        BodyShare(
            of: caller, smallBytes: isForModel ? Int(Self.smallBodyBytes) : 16 << 10,
            bytes: isForModel ? modelBytes : bodyBytes, values: bodyValues)
    }

    /// - Returns: nil for a stream that needs no slot.
    /// - Throws: `busy`.
    func slot(for source: any BodySource, _ caller: Caller) throws(Problem) -> CallerPool.Slot? {
        guard !source.hasOwnLimit, source.isEndless || caller.poolClient != .administrator else { return nil }
        return try streams.take(for: caller)
    }

    func uploadSlot(for caller: Caller) async throws -> CallerPool.Slot? {
        caller.poolClient == .administrator ? nil : try await uploads.take(for: caller, within: Self.patience)
    }

    /// Bounds the memory and the disk space that request bodies take. Administrators need no slot.
    /// - Throws: `busy`.
    func slot(for body: BodyReader, isArchive: Bool, _ caller: Caller) async throws -> CallerPool.Slot? {
        guard caller.poolClient != .administrator, body.hasBody else { return nil }
        if isArchive { return try await uploadSlot(for: caller) }
        guard body.declared ?? .max > Self.smallBodyBytes else { return nil }
        return try await bodies.take(for: caller, within: Self.patience)
    }
}
