// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Synchronization

/// Images on their way to this node, and how much of them has come: for people who wait, and for nodes that need the same.
final class Arrivals: Sendable {
    private struct Arrival {
        var digest: String
        var pull: PullProgress
        /// The index, manifest and config by digest. containerd gets them only after the layers.
        var documents: [String: [UInt8]] = [:]
        var advancedAt: ContinuousClock.Instant = .now

        /// With all layers here, only the unpacking is left. It shows no progress, and has deadlines of its own.
        var idleTime: Duration {
            !pull.layers.isEmpty && pull.receivedBytes == pull.sizeBytes ? .zero : .now - advancedAt
        }

        var progress: PullProgress {
            var progress = pull
            progress.isAdvancing = idleTime < .seconds(5)
            return progress
        }
    }

    /// By turn, so in the order they began.
    private let arrivals = Mutex<[Int64: Arrival]>([:])

    /// - Parameters:
    ///   - image: as it was asked for.
    ///   - now: earlier ones go first; dice decide between those of one millisecond.
    /// - Returns: its turn, by which it is known until `end`.
    func begin(_ image: String, digest: String, now: Timestamp) -> Int64 {
        let turn = now.milliseconds << 20 | Int64.random(in: 0..<1 << 20)
        arrivals.withLock { $0[turn] = Arrival(digest: digest, pull: PullProgress(image: image)) }
        return turn
    }

    func end(_ turn: Int64) { arrivals.withLock { _ = $0.removeValue(forKey: turn) } }

    func expect(_ layers: [Descriptor], _ turn: Int64) {
        let layers = layers.map { PullProgress.Layer(digest: $0.digest, sizeBytes: $0.size) }
        arrivals.withLock { $0[turn]?.pull.layers = layers }
    }

    /// Makes the image's documents available to the nodes that follow this pull.
    func offer(_ documents: [String: [UInt8]], _ turn: Int64) { arrivals.withLock { $0[turn]?.documents = documents } }

    func document(_ digest: String) -> [UInt8]? {
        arrivals.withLock { $0.values.compactMap { $0.documents[digest] }.first }
    }

    /// - Parameter bytes: of all the layer has, those that are here.
    func received(_ bytes: Int64, of layer: Descriptor, _ turn: Int64) {
        arrivals.withLock { arrivals in
            guard let index = arrivals[turn]?.pull.layers.firstIndex(where: { $0.digest == layer.digest }) else {
                return
            }
            arrivals[turn]?.pull.layers[index].receivedBytes = bytes
            arrivals[turn]?.advancedAt = .now
        }
    }

    /// Notes progress that adds no bytes, such as that of a download for which this one waits.
    func advanced(_ turn: Int64) { arrivals.withLock { $0[turn]?.advancedAt = .now } }

    func idleTime(_ turn: Int64) -> Duration { arrivals.withLock { $0[turn]?.idleTime ?? .zero } }

    func receivedBytes(_ turn: Int64) -> Int64 { arrivals.withLock { $0[turn]?.pull.receivedBytes ?? 0 } }

    var pulls: [PullProgress] {
        arrivals.withLock { arrivals in arrivals.sorted { $0.key < $1.key }.map(\.value.progress) }
    }

    /// The first pull of this digest.
    /// - Parameter owner: sees only its own pulls, because the others may have used a login that it lacks.
    func arrival(of digest: String, for owner: String? = nil) -> HeldImage.Arrival? {
        arrivals.withLock { arrivals in
            let visible = arrivals.filter { ScopedName($0.value.pull.image).owner == owner }
            return visible.filter { $0.value.digest == digest }.min { $0.key < $1.key }.map {
                HeldImage.Arrival(turn: $0.key, receivedBytes: $0.value.pull.receivedBytes)
            }
        }
    }
}
