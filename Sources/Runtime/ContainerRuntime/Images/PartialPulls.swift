// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import GRPCCore
internal import Model
internal import Programs
internal import SwiftProtobuf
internal import Synchronization

/// Keeps the layers of an interrupted pull for its next attempt, with one containerd lease for each image.
final class PartialPulls: Sendable {
    /// The data of a pull that does not run now.
    struct Kept: Hashable, Sendable {
        var lease: String
        var bytes: Int64
        var idleSeconds: Int64
    }

    private struct Use {
        var pulls: Int = 0
        var bytes: Int64 = 0
        var endedAt: Timestamp?
    }

    static let lifeSeconds: Int64 = 86_400
    static let bytesMax: Int64 = 20 << 30
    static let countMax: Int = 32
    /// A task tries again within this time. Its image may be larger than `bytesMax`, and must still arrive.
    static let retrySeconds: Int64 = 600
    private static let prefix: String = "hivemind-pull-"
    private static let sizeLabel: String = "hivemind.size"

    private let client: ContainerdClient
    private let startedAt: Timestamp = ContainerdRuntime.now()
    /// By lease. After a restart of the daemon, a lease's creation time and label take its place.
    private let uses: Mutex<[String: Use]> = Mutex([:])
    /// Orders the creation and deletion of leases.
    private let turns: FairSlots = FairSlots(limits: FairQueue.Limits(slots: 1, slotsPerShare: 1))

    init(client: ContainerdClient) { self.client = client }

    /// The data to delete. The most recent pulls keep theirs.
    static func excess(_ kept: [Kept]) -> [Kept] {
        var (count, bytes): (Int, Int64) = (0, 0)
        return kept.sorted { $0.idleSeconds < $1.idleSeconds }.filter { pull in
            let fits = bytes + pull.bytes <= bytesMax || pull.idleSeconds < retrySeconds
            guard fits, count < countMax, pull.idleSeconds < lifeSeconds else { return true }
            count += 1
            bytes += pull.bytes
            return false
        }
    }

    /// Runs a pull under the image's lease, which stays if a later attempt can use the data.
    /// - Parameter received: the bytes of the image that are on this node.
    func withLease(
        for image: String, sizeBytes: Int64, received: () -> Int64, _ pull: () async throws -> Void
    ) async throws {
        let lease = Self.prefix + Digest.of(Array(image.utf8)).suffix(32)
        let isNew = try await begin(lease, sizeBytes: sizeBytes)
        do { try await ContainerdClient.$lease.withValue(lease) { try await pull() } } catch {
            let isUseless = [.noSpace, .imageInvalid].contains(reason(for: error).code) || isNew && received() == 0
            await end(lease, keeping: isUseless ? nil : received())
            throw error
        }
        await end(lease, keeping: nil)
    }

    func kept() async throws -> [Kept] {
        let leases = try await explaining("list containerd's leases") {
            try await client.call(LeasesRPC.list, Containerd_Services_Leases_V1_ListRequest()).leases
        }
        let now = ContainerdRuntime.now()
        return leases.compactMap { lease in
            let use = uses.withLock { $0[lease.id] }
            guard lease.id.hasPrefix(Self.prefix), use?.pulls ?? 0 == 0 else { return nil }
            var idleSeconds = (now - (use?.endedAt ?? Timestamp(protobuf: lease.createdAt))) / 1000
            // The pull may have run until the daemon restarted, and its task is about to try again.
            if idleSeconds < Self.lifeSeconds { idleSeconds = min(idleSeconds, (now - startedAt) / 1000) }
            let bytes = use?.bytes ?? lease.labels[Self.sizeLabel].flatMap { Int64($0) } ?? 0
            return Kept(lease: lease.id, bytes: bytes, idleSeconds: idleSeconds)
        }
    }

    /// See `Runtime.discardPartialPulls`.
    func discard(all: Bool) async throws -> Int64 {
        try await inTurn { [self] in
            let kept = try await kept()
            let excess = all ? kept : Self.excess(kept)
            for pull in excess { try await delete(pull.lease, collecting: pull == excess.last) }
            return excess.reduce(0) { $0 + $1.bytes }
        }
    }

    /// - Returns: false if an earlier attempt has left the lease.
    private func begin(_ lease: String, sizeBytes: Int64) async throws -> Bool {
        try await inTurn { [self] in
            var request = Containerd_Services_Leases_V1_CreateRequest()
            request.id = lease
            request.labels = [Self.sizeLabel: "\(sizeBytes)"]
            var isNew = true
            do { _ = try await client.call(LeasesRPC.create, request) } catch let error as RPCError
                where error.code == .alreadyExists
            {
                isNew = false
            } catch { throw RuntimeError.make(error, doing: "create a containerd lease for an image") }
            uses.withLock { $0[lease, default: Use()].pulls += 1 }
            return isNew
        }
    }

    private func end(_ lease: String, keeping bytes: Int64?) async {
        uses.withLock { uses in
            var use = uses[lease] ?? Use(pulls: 1)
            use.pulls -= 1
            use.bytes = max(use.bytes, bytes ?? 0)
            use.endedAt = ContainerdRuntime.now()
            uses[lease] = use
        }
        // The pull's own result matters more. The node calls `discard` every minute, which reports a failure.
        guard bytes == nil else {
            _ = try? await discard(all: false)
            return
        }
        try? await inTurn { [self] in
            if uses.withLock({ $0[lease]?.pulls }) == 0 { try await delete(lease, collecting: false) }
        }
    }

    /// - Parameter collecting: waits until the disk space is free.
    private func delete(_ lease: String, collecting: Bool) async throws {
        var request = Containerd_Services_Leases_V1_DeleteRequest()
        request.id = lease
        request.sync = collecting
        do { _ = try await client.call(LeasesRPC.delete, request, timeout: .seconds(60)) } catch {
            guard (error as? RPCError)?.code == .notFound else {
                throw RuntimeError.make(error, doing: "delete the data of an interrupted pull")
            }
        }
        uses.withLock { $0[lease] = nil }
    }

    /// It runs in a task of its own, because a cancelled task makes no call.
    private func inTurn<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
        try await Task { [turns] in
            let slot = try await turns.take(for: "", within: nil)
            defer { slot.release() }
            return try await body()
        }.value
    }
}
