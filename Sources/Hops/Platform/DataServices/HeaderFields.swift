// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel

/// The target of the link with `rel="next"` in a `Link` header (RFC 8288).
func nextLink(in header: String) -> String? {
    for link in header.splitBytes(at: "<") {
        let (target, rest) = link.cut(at: ">")
        let relations = fields(of: rest ?? "").compactMap(parameter).first { $0.name == "rel" }
        if relations?.value.lowercased().splitBytes(at: " ").contains("next") == true { return target }
    }
    return nil
}

/// The parameters of the Bearer challenge in a `WWW-Authenticate` header (RFC 9110, 11.6.1), by lower-case name.
func bearerChallenge(in header: String) -> [String: String]? {
    let rest = fields(of: header).drop { $0.lowercased() != "bearer" }
    guard !rest.isEmpty else { return nil }
    let parameters = rest.dropFirst().prefix { $0.containsBytes("=") }.compactMap(parameter)
    return Dictionary(parameters.map { ($0.name, $0.value) }) { first, _ in first }
}

private func parameter(_ field: String) -> (name: String, value: String)? {
    guard case (let name, let value?) = field.cut(at: "=") else { return nil }
    return (name.lowercased(), value)
}

/// Splits at spaces, commas and semicolons outside of quotes, and removes the quotes.
private func fields(of text: String) -> [String] {
    var (fields, rest, isQuoted) = ([[UInt8]()], Array(text.utf8)[...], false)
    while let byte = rest.popFirst() {
        if byte == UInt8(ascii: "\"") {
            isQuoted.toggle()
        } else if !isQuoted, " \t,;".utf8.contains(byte) {
            fields.append([])
        } else {
            fields[fields.count - 1].append(byte == UInt8(ascii: "\\") ? rest.popFirst() ?? byte : byte)
        }
    }
    return fields.filter { !$0.isEmpty }.map { String(decoding: $0, as: UTF8.self) }
}
