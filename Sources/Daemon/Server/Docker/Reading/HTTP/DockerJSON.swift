// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import ContainerRuntime
internal import FoundationEssentials
package import Model

extension JSONValue {
    package static func number(_ value: some BinaryInteger) -> JSONValue { .integer(Int64(clamping: value)) }
    package static func texts(_ values: [String]) -> JSONValue { .array(values.map(JSONValue.text)) }
    package static func texts(_ values: [String: String]) -> JSONValue { .object(values.mapValues(JSONValue.text)) }

    /// RFC 3339; Go's zero time for nil.
    package static func time(_ value: Timestamp?) -> JSONValue { .text(value?.description ?? "0001-01-01T00:00:00Z") }

    /// Empty for a value that is not an object.
    package var members: [String: JSONValue] { if case .object(let members) = self { members } else { [:] } }
    package var textList: [String] { array?.compactMap(\.text) ?? [] }
    package var textMap: [String: String] { members.compactMapValues(\.text) }

    /// Members with Go's zero values. Docker sends every field, and scripts and templates fail on a missing one.
    package static func zeros(texts: String = "", numbers: String = "", flags: String = "", nulls: String = "")
        -> [String: JSONValue]
    {
        let groups: [(String, JSONValue)] = [(texts, ""), (numbers, 0), (flags, false), (nulls, .null)]
        var all: [String: JSONValue] = [:]
        for (names, zero) in groups {
            for name in names.split(whereSeparator: \.isWhitespace) { all[String(name)] = zero }
        }
        return all
    }

    package var jsonLine: [UInt8] {
        var writer: JSONWriter = JSONWriter()
        writer.put(value: self)
        writer.put("\n")
        return writer.bytes
    }
}

package enum DockerID {
    /// 64 hexadecimal digits that are the same on every node.
    package static func of(_ text: String) -> String { DockerIdentity.id(of: text) }

    package static func random() -> String { Hexadecimal.text((0..<32).map { _ in UInt8.random(in: 0...255) }) }

    /// Whether the text is the id of an image or its start, with or without `sha256:`.
    package static func isPrefix(_ text: String, ofDigest digest: String) -> Bool {
        let full: String = text.hasPrefix("sha256:") ? text : "sha256:\(text)"
        return full.utf8.count >= 11 && digest.hasPrefix(full)
    }

    package static func network(_ name: String, in namespace: String) -> String { of("network/\(namespace)/\(name)") }
}
