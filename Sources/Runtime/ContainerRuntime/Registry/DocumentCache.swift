// SPDX-License-Identifier: Apache-2.0
internal import Synchronization

/// The manifests and configs that registries have sent recently. Docker Hub counts every download of a manifest.
///
/// An entry belongs to a repository and its owner, so a namespace cannot read another's document by its digest.
final class DocumentCache: Sendable {
    private struct Entry {
        var bytes: [UInt8]
        var mediaType: String
        var usedAt: ContinuousClock.Instant
    }

    private static let life: Duration = .seconds(3600)
    private static let bytesMax: Int = 8 << 20
    private static let entriesMax: Int = 1000

    private let entries: Mutex<[String: Entry]> = Mutex([:])

    func find(_ digest: String, of reference: ImageReference) -> RegistryClient.Fetched? {
        let key = ImageStore.twin(reference, digest)
        return entries.withLock { entries in
            guard let entry = entries[key], .now - entry.usedAt < Self.life else { return nil }
            entries[key]?.usedAt = .now
            let descriptor = Descriptor(mediaType: entry.mediaType, digest: digest, size: Int64(entry.bytes.count))
            return RegistryClient.Fetched(descriptor: descriptor, bytes: entry.bytes)
        }
    }

    /// - Parameter document: already checked against its digest.
    func add(_ document: RegistryClient.Fetched, of reference: ImageReference) {
        let key = ImageStore.twin(reference, document.descriptor.digest)
        entries.withLock { entries in
            entries = entries.filter { .now - $0.value.usedAt < Self.life }
            entries[key] = Entry(bytes: document.bytes, mediaType: document.descriptor.mediaType, usedAt: .now)
            var bytes = entries.values.reduce(0) { $0 + $1.bytes.count }
            while bytes > Self.bytesMax || entries.count > Self.entriesMax,
                let oldest = entries.min(by: { $0.value.usedAt < $1.value.usedAt })
            {
                entries[oldest.key] = nil
                bytes -= oldest.value.bytes.count
            }
        }
    }
}
