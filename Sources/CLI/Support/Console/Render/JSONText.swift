// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import FoundationEssentials
internal import Yams

/// The API's answer as text: only white space changes in JSON, YAML is made of the same values.
package enum JSONText {
    /// Indents by two. Keys, order, strings and numbers stay byte for byte as they came.
    package static func pretty(_ json: [UInt8]) -> [UInt8] {
        let text = JSONWriter.indented(json)
        return text.isEmpty ? text : text + [UInt8(ascii: "\n")]
    }

    /// Keys sorted, block style.
    package static func yaml(_ json: [UInt8]) throws -> String { try yaml(value(json)) }

    package static func yaml(_ value: JSONValue) throws -> String {
        try Yams.serialize(node: value.node(), width: -1, allowUnicode: true)
    }

    /// Plain decoding: keys are to stay as they came.
    package static func value(_ json: [UInt8]) throws -> JSONValue {
        try JSONDecoder().decode(JSONValue.self, from: Data(json))
    }
}

extension JSONValue {
    fileprivate func node() throws -> Node {
        switch self {
        case .null: Node("null", Tag(.null))
        case .bool(let value): try Node(value)
        case .integer(let value): try Node(value)
        case .unsigned(let value): try Node(value)
        // Yams formats a fraction with ICU's data, which the programs leave out. YAML 1.1 needs a point before an exponent.
        case .real(let value):
            Node("\(value)".contains(".") ? "\(value)" : "\(value)".replacing("e", with: ".0e"), Tag(.float))
        case .text(let value): .scalar(value.represented())
        case .array(let values): Node(try values.map { try $0.node() }, Tag(.seq), values.isEmpty ? .flow : .block)
        case .object(let values):
            Node(
                try values.sorted { $0.key < $1.key }.map { (.scalar($0.key.represented()), try $0.value.node()) },
                Tag(.map), values.isEmpty ? .flow : .block)
        }
    }
}
