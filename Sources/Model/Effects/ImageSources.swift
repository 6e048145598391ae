// SPDX-License-Identifier: Apache-2.0

/// An image as one node has it: what it tells others of it.
public struct HeldImage: Hashable, Codable, Sendable {
    public var digest: String
    /// Its name stands for it since then.
    public var storedAt: Timestamp
    /// When it was read from an archive, on this node or on the one it was taken from; nil for what a registry gave.
    public var importedAt: Timestamp?
    /// True if the archive came from a build, which can be repeated.
    public var isBuilt: Bool?
    /// True if a caller that is not limited to a namespace built, imported or tagged it.
    public var isTrusted: Bool?
    /// The digest that a built or imported image got when it was pushed to the repository in its name.
    public var pushedDigest: String?
    /// Set while it is on its way there.
    public var arrival: Arrival?

    public struct Arrival: Hashable, Codable, Sendable {
        /// Of all nodes that fetch an image at the same time, the one with the lowest asks the registry.
        public var turn: Int64
        public var receivedBytes: Int64

        public init(turn: Int64, receivedBytes: Int64) {
            self.turn = turn
            self.receivedBytes = receivedBytes
        }
    }

    public init(digest: String, storedAt: Timestamp, importedAt: Timestamp? = nil, arrival: Arrival? = nil) {
        self.digest = digest
        self.storedAt = storedAt
        self.importedAt = importedAt
        self.arrival = arrival
    }
}

/// The caller for which a runtime works.
public enum ImageCaller {
    /// True if it is not limited to a namespace. The images that it stores are trusted, and it can use local registries.
    @TaskLocal public static var isTrusted: Bool = false
}

/// A source beside the registry that has an image, or will have it soon.
public struct ImageSource: Sendable {
    /// For messages; no other source of a survey has it.
    public var name: String
    public var image: HeldImage
    /// Up to `count` bytes of a blob from `offset` on: fewer only at its end, nil when the source lacks it.
    ///
    /// What comes is checked by whoever asks. Throws when the source is gone or gives nothing now, in bounded time.
    public var read: @Sendable (_ digest: String, _ offset: Int64, _ count: Int) async throws -> [UInt8]?

    public init(
        name: String, image: HeldImage,
        read: @escaping @Sendable (_ digest: String, _ offset: Int64, _ count: Int) async throws -> [UInt8]?
    ) {
        self.name = name
        self.image = image
        self.read = read
    }
}

/// Who else has an image.
public struct ImageSurvey: Sendable {
    /// In the order to try them.
    public var sources: [ImageSource]
    /// Sources that did not answer: they may have it.
    public var silent: [String]
    /// The manifest or index with the reference's digest, from a node that has only that. It is not verified yet.
    public var manifest: [UInt8]?

    public init(sources: [ImageSource] = [], silent: [String] = []) {
        self.sources = sources
        self.silent = silent
    }
}

/// Asks all other sources at the same time what they have under a full reference. Ends soon, with what was said by then.
public typealias ImageSearch = @Sendable (_ reference: String) async -> ImageSurvey
