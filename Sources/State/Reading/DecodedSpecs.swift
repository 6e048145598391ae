// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model
internal import Synchronization

/// Specs of services that were decoded lately, by their text: every look at the state reads the same ones, and decoding took most
/// of its time.
struct DecodedSpecs: ~Copyable {
    /// Of each half. Reading on in a full cache drops what was not asked for since it filled the last time.
    private static let countMax = 512
    /// A spec with long commands or variables is decoded each time.
    private static let bytesMax = 8 << 10

    private struct Halves {
        // Bytes, because texts that Swift calls equal can differ in how an accent is written.
        var recent: [[UInt8]: ServiceSpec] = [:]
        var earlier: [[UInt8]: ServiceSpec] = [:]

        mutating func keep(_ spec: ServiceSpec, for text: [UInt8]) {
            if recent.count >= DecodedSpecs.countMax {
                earlier = recent
                recent = [:]
            }
            recent[text] = spec
        }
    }

    private let halves = Mutex(Halves())

    func spec(of text: [UInt8]) throws -> ServiceSpec {
        let known = halves.withLock { halves -> ServiceSpec? in
            if let spec = halves.recent[text] { return spec }
            guard let spec = halves.earlier[text] else { return nil }
            halves.keep(spec, for: text)
            return spec
        }
        if let known { return known }
        let spec = try JSON.decode(ServiceSpec.self, from: Data(text))
        if text.count <= Self.bytesMax { halves.withLock { $0.keep(spec, for: text) } }
        return spec
    }
}

private let decodedSpecs = DecodedSpecs()

func decodeSpec(_ text: String) throws -> ServiceSpec { try decodedSpecs.spec(of: Array(text.utf8)) }
