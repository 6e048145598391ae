// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model
internal import Synchronization

/// Specs of services that were decoded lately, by their text: every look at the state reads the same ones, and decoding took most
/// of its time.
struct DecodedSpecs: ~Copyable {
    /// The memory of each half, enough for about 2,000 usual specs. A full half drops the specs that were not read since it
    /// filled the last time.
    private static let halfBytesMax: Int = 3 << 20
    /// A spec with long commands or variables is decoded each time.
    private static let bytesMax: Int = 8 << 10

    /// Compared as bytes, because texts that Swift calls equal can differ in how an accent is written.
    private struct Text: Hashable {
        let bytes: [UInt8]

        func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }
    }

    /// A spec is too large for the unused slots of a dictionary.
    private final class Entry: Sendable {
        let spec: ServiceSpec

        init(_ spec: ServiceSpec) { self.spec = spec }
    }

    private struct Halves {
        var recent: [Text: Entry] = [:]
        var earlier: [Text: Entry] = [:]
        var recentBytes: Int = 0

        mutating func dropUnused() { (earlier, recent, recentBytes) = (recent, [:], 0) }

        mutating func keep(_ entry: Entry, for text: Text) {
            if recentBytes >= DecodedSpecs.halfBytesMax { dropUnused() }
            recent[text] = entry
            recentBytes += text.bytes.count + MemoryLayout<ServiceSpec>.size
        }
    }

    private let halves: Mutex<Halves> = Mutex(Halves())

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
        if bytes.count <= Self.bytesMax { halves.withLock { $0.keep(Entry(spec), for: text) } }
        return spec
    }

    func dropUnused() { halves.withLock { $0.dropUnused() } }
}

private let decodedSpecs = DecodedSpecs()

extension StateMachine {
    /// Drops the cached specs that were not read since the last call, such as those of deleted apps.
    public static func dropUnusedSpecs() { decodedSpecs.dropUnused() }
}

func decodeSpec(_ text: String) throws -> ServiceSpec {
    try decodedSpecs.spec(of: Array(text.utf8)) { try JSON.decode(ServiceSpec.self, from: $0) }
}
