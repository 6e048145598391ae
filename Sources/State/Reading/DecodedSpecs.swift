// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model
internal import Synchronization

/// Specs of services that were decoded lately, by their text: every look at the state reads the same ones, and decoding took most
/// of its time.
/// A class, because Swift 6.3 crashes when an unoptimised test holds a struct with a `Mutex` of a private type.
final class DecodedSpecs: Sendable {
    /// Compared as bytes, because texts that Swift calls equal can differ in how an accent is written.
    private struct Text: Hashable {
        let bytes: [UInt8]

        func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }
    }

    /// A spec is too large for the unused slots of a dictionary.
    private final class Entry: Sendable {
        let spec: ServiceSpec
        let bytes: Int

        init(_ spec: ServiceSpec, bytes: Int) { (self.spec, self.bytes) = (spec, bytes) }
    }

    private struct Halves {
        let bytesMax: Int
        var recent: [Text: Entry] = [:]
        var earlier: [Text: Entry] = [:]
        var recentBytes: Int = 0

        mutating func dropUnused() { (earlier, recent, recentBytes) = (recent, [:], 0) }

        mutating func keep(_ entry: Entry, for text: Text) {
            if recentBytes >= bytesMax { dropUnused() }
            recent[text] = entry
            recentBytes += entry.bytes
        }
    }

    private let halves: Mutex<Halves>

    /// - Parameter halfBytesMax: the memory of each half; by default enough for about 2,000 usual specs. A full half drops the
    ///   specs that were not read since it filled the last time.
    init(halfBytesMax: Int = 4 << 20) { halves = Mutex(Halves(bytesMax: halfBytesMax)) }

    func spec(of bytes: [UInt8], decode: (Data) throws -> ServiceSpec) rethrows -> ServiceSpec {
        let text: Text = Text(bytes: bytes)
        let known = halves.withLock { halves -> Entry? in
            if let entry = halves.recent[text] { return entry }
            guard let entry = halves.earlier.removeValue(forKey: text) else { return nil }
            halves.keep(entry, for: text)
            return entry
        }
        if let known { return known.spec }
        let spec: ServiceSpec = try decode(Data(bytes))
        let entry = Entry(spec, bytes: max(SpecMemory.of(text: bytes), bytes.count + MemoryLayout<ServiceSpec>.size))
        halves.withLock { $0.keep(entry, for: text) }
        return spec
    }

    func dropUnused() { halves.withLock { $0.dropUnused() } }
}

private let decodedSpecs = DecodedSpecs()
/// Separate, so that one app with thousands of variables does not push out all other specs.
private let largeSpecs: DecodedSpecs = DecodedSpecs(halfBytesMax: 5 << 20)

extension StateMachine {
    /// Drops the cached specs that were not read since the last call, such as those of deleted apps.
    public static func dropUnusedSpecs() { decodedSpecs.dropUnused() }

    /// The same for specs above 8 KiB.
    public static func dropUnusedLargeSpecs() { largeSpecs.dropUnused() }
}

func decodeSpec(_ text: String) throws -> ServiceSpec {
    let bytes = Array(text.utf8)
    func decode(_ data: Data) throws -> ServiceSpec { try JSON.decode(ServiceSpec.self, from: data) }
    if bytes.count > 8 << 10 { return try largeSpecs.spec(of: bytes, decode: decode) }
    return try decodedSpecs.spec(of: bytes, decode: decode)
}
