// SPDX-License-Identifier: Apache-2.0
import Model
import Testing

@testable import Store

@Suite struct DecodedSpecTests {
    @Test func `each text has its own spec, also when Swift calls two texts equal`() throws {
        let composed = "caf\u{e9}", decomposed = "cafe\u{301}"
        #expect(composed == decomposed)
        for _ in 0..<2 {
            for name in [composed, decomposed] {
                let spec = try decodeSpec(
                    encodeText(ServiceSpec(name: "web", image: "web", environment: ["NAME": name])))
                #expect(spec.environment["NAME"].map { Array($0.utf8) } == Array(name.utf8))
            }
        }
    }

    @Test func `more specs than are kept are all read right`() throws {
        for _ in 0..<2 {
            for number in 0..<1500 {
                let image = "web:\(number)"
                #expect(try decodeSpec(encodeText(ServiceSpec(name: "web", image: image))).image == image)
            }
        }
    }
}
