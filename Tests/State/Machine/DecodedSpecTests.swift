// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Store

@Suite struct DecodedSpecTests {
    @Test func `each text has its own spec, also when Swift calls two texts equal`() throws {
        let composed = "caf\u{e9}", decomposed = "cafe\u{301}"
        expectEqual(composed, decomposed)
        for _ in 0..<2 {
            for name in [composed, decomposed] {
                let spec = try decodeSpec(
                    encodeText(ServiceSpec(name: "web", image: "web", environment: ["NAME": name])))
                expectEqual(spec.environment["NAME"].map { Array($0.utf8) }, Array(name.utf8))
            }
        }
    }

    @Test func `the specs of 2,000 apps are decoded once, and the cache drops specs that are no longer read`() {
        let cache = DecodedSpecs()
        var decoded = 0
        func read(_ numbers: Range<Int>) {
            for number in numbers {
                let image = "web:\(number)", text = Array(image.utf8) + [UInt8](repeating: 32, count: 500)
                let spec = cache.spec(of: text) { _ in
                    decoded += 1
                    return ServiceSpec(name: "web", image: image)
                }
                if spec.image != image { Issue.record("\(spec.image) instead of \(image)") }
            }
        }
        for _ in 0..<3 { read(0..<2_000) }
        expectEqual(decoded, 2_000)
        read(2_000..<12_000)
        read(0..<1)
        expectEqual(decoded, 12_001)
    }

    @Test func `a cache that is not full drops the specs that were not read for a whole period`() {
        let cache = DecodedSpecs()
        var decoded: [String] = []
        for names in [["kept", "deleted"], ["kept"], ["kept", "deleted"]] {
            for name in names {
                _ = cache.spec(of: Array(name.utf8)) { _ in
                    decoded.append(name)
                    return ServiceSpec(name: "web", image: name)
                }
            }
            cache.dropUnused()
        }
        expectEqual(decoded, ["kept", "deleted", "deleted"])
    }
}
