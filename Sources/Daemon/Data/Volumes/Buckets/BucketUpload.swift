// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What becomes a backup: it has its name once all of it is there, and leaves nothing when it does not come to that.
package protocol BackupTarget: Sendable {
    var path: String { get }
    func write(_ bytes: [UInt8]) async throws
    /// Forgets what was written.
    func restart() async throws
    func finish() async throws
    func discard() async
}

extension VolumeFile: BackupTarget {}

/// An object that is sent in parts while it is made: one part is in memory, whatever there will be.
actor BucketUpload: BackupTarget {
    /// A bucket takes no more of one object.
    static let partsMax = 10_000
    /// What was begun so long ago is nobody's any more: a backup that takes a day is one to look at.
    private static let remainMilliseconds: Int64 = 86_400_000
    /// For clearing away, when the node is told to stop.
    private static let discardLimit = Duration.seconds(5)

    nonisolated let path: String
    private let client: BucketClient
    private let name: String
    private let upload: String
    private let partBytes: Int
    private var buffer: [UInt8] = []
    private var parts: [BucketClient.Part] = []
    private var sentBytes: Int64 = 0

    /// - Parameters:
    ///   - start: of the names of those that are alike, of which remains are cleared away.
    ///   - size: that it may have; nil when nobody knows.
    /// - Throws: `Problem` when the bucket takes nothing.
    static func make(
        _ name: String, start: String, in client: BucketClient, size: Int64?, partBytes: Int? = nil
    ) async throws -> BucketUpload {
        do {
            let upload = try await client.begin(name)
            await clear(start, before: upload, in: client)
            return BucketUpload(name, upload, client, partBytes ?? Self.partBytes(for: size))
        } catch { throw client.problem(error, name) }
    }

    private init(_ name: String, _ upload: String, _ client: BucketClient, _ partBytes: Int) {
        (self.name, self.upload, self.client, self.partBytes) = (name, upload, client, partBytes)
        path = client.path(name)
    }

    /// So that what was measured takes half of the parts: the rest is for holes, and for what is written meanwhile. All are alike,
    /// as some buckets want it.
    static func partBytes(for size: Int64?) -> Int {
        guard let size else { return 64 << 20 }
        let mebibytes = (size / Int64(partsMax / 2)) >> 20
        return Int(min(max(16, mebibytes + 1), 1_024)) << 20
    }

    /// What a node that lost its power left half sent. Not all keys may look for it, and a backup can do without.
    /// - Parameter own: has just begun. Only the bucket's clock says how old the others are.
    private static func clear(_ start: String, before own: String, in client: BucketClient) async {
        guard let uploads = try? await client.uploads(start), let new = uploads.first(where: { $0.id == own })
        else { return }
        for upload in uploads where new.at - upload.at > remainMilliseconds {
            try? await client.abort(upload.id, upload.name, tries: 1)
        }
    }

    func write(_ bytes: [UInt8]) async throws {
        var rest = bytes[...]
        while !rest.isEmpty {
            if buffer.capacity < partBytes { buffer.reserveCapacity(partBytes) }
            let taken = rest.prefix(partBytes - buffer.count)
            buffer += taken
            rest = rest.dropFirst(taken.count)
            if buffer.count == partBytes { try await send() }
        }
    }

    private func send() async throws {
        guard parts.count < Self.partsMax else {
            throw Problem(
                .payloadTooLarge,
                "the volume is too large for a bucket: more than \(sentBytes >> 30) GiB, counting sparse "
                    + "files at their full size",
                hint: "back it up to a directory instead")
        }
        do { parts.append(try await client.put(buffer, parts.count + 1, of: upload, name)) } catch {
            throw client.problem(error, name)
        }
        sentBytes += Int64(buffer.count)
        buffer.removeAll(keepingCapacity: true)
    }

    /// Parts of the same number take the place of those that were sent; the bucket forgets others at the end.
    func restart() {
        buffer.removeAll(keepingCapacity: true)
        (parts, sentBytes) = ([], 0)
    }

    func finish() async throws {
        if !buffer.isEmpty || parts.isEmpty { try await send() }
        do { try await client.complete(upload, name, parts, sizeBytes: sentBytes) } catch {
            throw client.problem(error, name)
        }
    }

    func discard() async {
        // Also when the task is cancelled. What cannot be cleared away now is by a later backup of the volume.
        let work = Task { [client, upload, name] in try? await client.abort(upload, name, tries: 3) }
        let clock = Task {
            try? await Task.sleep(for: Self.discardLimit)
            work.cancel()
        }
        _ = await work.value
        clock.cancel()
    }
}
