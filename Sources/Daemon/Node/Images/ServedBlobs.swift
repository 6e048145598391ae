// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Raft
internal import Replication

/// Pieces of image layers for other nodes.
///
/// Serves few blobs at a time. That, the size of a piece and the number of pieces that are asked for at once bound the
/// memory it takes. A node that finds no free slot waits for one.
actor ServedBlobs {
    /// Larger ones are not read.
    static let pieceBytesMax = 1 << 20
    /// Shorter than the other side waits for a piece.
    static let patience = Duration.seconds(40)
    private static let pause = Duration.milliseconds(200)

    private let patience: Duration
    private var slots: BlobSlots

    init(patience: Duration = ServedBlobs.patience, slots: BlobSlots = BlobSlots()) {
        self.patience = patience
        self.slots = slots
    }

    /// - Returns: nil when the blob is not here.
    /// - Throws: `busy` when no slot became free in time; what `read` throws.
    func piece(
        _ request: BlobRequest, for member: MemberID,
        read: @Sendable (_ digest: String, _ offset: Int64, _ count: Int) async throws -> [UInt8]?
    ) async throws -> [UInt8]? {
        let count = Int(request.count)
        guard count <= Self.pieceBytesMax, let offset = Int64(exactly: request.offset) else {
            throw Problem(.badRequest, "invalid layer range: length \(count) at offset \(request.offset)")
        }
        // A short blob, such as a manifest, and one that is not here need no slot.
        if offset == 0 {
            let first = try await read(request.digest, 0, count)
            if (first?.count ?? 0) < count { return first }
        }
        let reader = BlobSlots.Reader(member: member, digest: request.digest)
        let end = ContinuousClock.now + patience
        while !slots.enter(reader, now: .now) {
            guard ContinuousClock.now < end else {
                throw Problem(
                    .busy, "this node is already sending the maximum number of image layers", hint: "try another node")
            }
            try await Task.sleep(for: Self.pause)
        }
        let bytes = try await read(request.digest, offset, count)
        // That was the end of the blob, or the blob is gone.
        if (bytes?.count ?? 0) < count { slots.leave(reader) }
        return bytes
    }
}

/// Who reads which blob now.
struct BlobSlots {
    struct Reader: Hashable {
        var member: MemberID
        var digest: String
    }

    static let count = 8

    /// A node that asks for nothing for so long has all it wants, or is gone.
    let silenceMax: Duration
    private var asked: [Reader: (first: ContinuousClock.Instant, last: ContinuousClock.Instant)] = [:]
    /// The last readers that lost their slots. They take turns with the others, so that no transfer fails halfway.
    private var paused: [Reader] = []

    init(silenceMax: Duration = .seconds(3)) { self.silenceMax = silenceMax }

    /// After this time, a reader loses its slot to a blob that has none. So one team's large image delays no other image for long.
    private var turn: Duration { silenceMax / 3 }

    /// - Returns: false when all slots are taken by others.
    mutating func enter(_ reader: Reader, now: ContinuousClock.Instant) -> Bool {
        if asked[reader] == nil {
            asked = asked.filter { now - $0.value.last < silenceMax }
            if asked.count == Self.count,
                paused.contains(reader) || !asked.keys.contains(where: { $0.digest == reader.digest }),
                let oldest = asked.min(by: { $0.value.first < $1.value.first }), now - oldest.value.first >= turn
            {
                leave(oldest.key)
                paused = paused.filter { $0 != reader }.suffix(255) + [oldest.key]
            }
            guard asked.count < Self.count else { return false }
        }
        asked[reader] = (asked[reader]?.first ?? now, now)
        return true
    }

    mutating func leave(_ reader: Reader) { asked[reader] = nil }
}
