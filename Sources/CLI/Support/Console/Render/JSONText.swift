// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import FoundationEssentials
internal import YAMLOutput

/// The API's answer as text: only white space changes in JSON, YAML is made of the same values.
package enum JSONText {
    /// Indents by two. Keys, order, strings and numbers stay byte for byte as they came.
    package static func pretty(_ json: [UInt8]) -> [UInt8] {
        let text = JSONWriter.indented(json)
        return text.isEmpty ? text : text + [UInt8(ascii: "\n")]
    }

    /// Keys sorted, block style.
    package static func yaml(_ json: [UInt8]) throws -> String { try yaml(value(json)) }

    package static func yaml(_ value: JSONValue) throws -> String { try value.yamlText() }

    /// Plain decoding: keys are to stay as they came.
    package static func value(_ json: [UInt8]) throws -> JSONValue {
        try JSONDecoder().decode(JSONValue.self, from: Data(json))
    }
}
