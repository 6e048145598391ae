// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
package import Model

extension JSON {
    /// Decodes a large answer of a server that a caller has chosen. The decoder's memory grows with the number of values, to
    /// many times the size of the text, so this counts them first.
    package static func decodeForeign<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws -> Value {
        let valuesMax: Int = 500_000
        var count: Int = 0
        bytes.withUnsafeBytes { text in
            guard let start: UnsafeRawPointer = text.baseAddress else { return }
            for sign in ",[{".utf8 {
                var offset: Int = 0
                while count <= valuesMax, let found = memchr(start + offset, Int32(sign), text.count - offset) {
                    offset = start.distance(to: UnsafeRawPointer(found)) + 1
                    count += 1
                }
            }
        }
        guard count <= valuesMax else {
            throw Problem(.payloadTooLarge, "the server's answer has more than \(valuesMax) JSON values")
        }
        return try decode(type, from: Data(bytes))
    }
}
