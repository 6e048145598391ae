// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import FoundationEssentials
internal import Model

extension ModelServeFile {
    /// Converts a definition from YAML to JSON.
    package static func json(_ yaml: String) throws -> [UInt8] {
        let documents: [Value] = try PlainDocuments.read(Array(yaml.utf8), file: "model.yaml")
        return Array(try JSON.encode(documents.first.map(EncodedValue.init)))
    }
}

private struct EncodedValue: Encodable {
    let value: Value

    func encode(to encoder: any Encoder) throws {
        var container: any SingleValueEncodingContainer = encoder.singleValueContainer()
        switch value.content {
        case .null: try container.encodeNil()
        case .bool(let bool): try container.encode(bool)
        case .integer(let integer): try container.encode(integer)
        case .number(let number): try container.encode(number)
        case .text(let text), .plain(let text): try container.encode(text)
        case .list(let list): try container.encode(list.map(EncodedValue.init))
        case .map(let map):
            var entries: [String: EncodedValue] = [:]
            for (key, value) in map.entries { entries[key] = EncodedValue(value: value) }
            try container.encode(entries)
        }
    }
}
