// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// Reads the fields of a JSON object, and names the field in each error. A null counts as missing.
struct Fields {
    let members: [String: JSONValue]
    private let path: String

    init(_ json: JSONValue, path: String) throws(Problem) {
        guard let members = json.members else {
            throw Problem(
                .invalidSpec, "\(path.isEmpty ? "the document" : "`\(path)`") must be an object", hint: Self.hint)
        }
        self.members = members
        self.path = path
    }

    private static let hint: String = "correct the document; `hivemind resource --help` shows an example"

    subscript(key: String) -> JSONValue? { members[key].flatMap { $0 == .null ? nil : Optional($0) } }

    func name(_ key: String) -> String { path.isEmpty ? key : "\(path).\(key)" }

    func fault(_ key: String, _ message: String) -> Problem {
        Problem(.invalidSpec, "\(Validation.shown(name(key))) \(message)", hint: Self.hint)
    }

    func reject(keysOutside known: Set<String>) throws(Problem) {
        if let key = members.keys.sorted().first(where: { !known.contains($0) }) {
            throw fault(key, "is an unknown field")
        }
    }

    func text(_ key: String) throws(Problem) -> String? {
        guard let value = self[key] else { return nil }
        guard let text = value.text else { throw fault(key, "must be a string; put it in quotes") }
        return text
    }

    func required(_ key: String) throws(Problem) -> String {
        guard let text = try text(key), !text.isEmpty else { throw fault(key, "is required") }
        return text
    }

    func flag(_ key: String) throws(Problem) -> Bool? {
        guard let value = self[key] else { return nil }
        guard case .bool(let flag) = value else { throw fault(key, "must be true or false") }
        return flag
    }

    func object(_ key: String) throws(Problem) -> Fields { try Fields(self[key] ?? .object([:]), path: name(key)) }

    func objects(_ key: String) throws(Problem) -> [Fields] {
        guard let list = (self[key] ?? .array([])).array else { throw fault(key, "must be a list") }
        var result: [Fields] = []
        for (index, item) in list.enumerated() { result.append(try Fields(item, path: "\(name(key))[\(index)]")) }
        return result
    }

    func texts(_ key: String) throws(Problem) -> [String] {
        guard let list = (self[key] ?? .array([])).array, list.allSatisfy({ $0.text != nil }) else {
            throw fault(key, "must be a list of strings")
        }
        return list.compactMap(\.text)
    }

    /// All fields, which must be strings.
    func texts() throws(Problem) -> [String: String] {
        var result: [String: String] = [:]
        for key in members.keys.sorted() { result[key] = try text(key) }
        return result
    }
}
