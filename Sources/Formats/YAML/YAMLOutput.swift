// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import Yams

extension JSONValue {
    /// Sorts the keys, and uses block style.
    package func yamlText() throws -> String { try Yams.serialize(node: node(), width: -1, allowUnicode: true) }

    private func node() throws -> Node {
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
