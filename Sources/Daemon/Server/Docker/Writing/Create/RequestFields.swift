// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DockerReading

/// Reads a JSON object of a request as Docker does: names ignore case, and `null` means absent. It remembers which members were
/// read, so that no option is dropped without a warning.
final class RequestFields {
    let value: JSONValue
    private let path: String
    private var unread: [String: String] = [:]
    private var members: [String: JSONValue] = [:]
    private var children: [RequestFields] = []

    init(_ value: JSONValue, path: String = "") {
        self.value = value
        self.path = path
        for (name, member) in value.members where member != .null {
            members[name.lowercased()] = member
            if !Self.isZero(member) { unread[name.lowercased()] = name }
        }
    }

    /// The full names of the members that have a value but were not read.
    var ignored: [String] { unread.values.sorted().map { path + $0 } + children.flatMap(\.ignored) }

    var warnings: [String] { ignored.prefix(50).map { "\($0) is not supported by Hivemind and has no effect" } }

    /// Marks members that need no action.
    func skip(_ names: String...) { for name in names { unread[name.lowercased()] = nil } }

    /// Marks a member if it asks for the behaviour that Hivemind has anyway.
    func accept(_ name: String, among values: [JSONValue]) {
        if let member = members[name.lowercased()], values.contains(member) { skip(name) }
    }

    /// For a member that clients omit by default, so that 0 or `false` is a choice too.
    func warnIfPresent(_ name: String) {
        if members[name.lowercased()] != nil { unread[name.lowercased()] = name }
    }

    /// Nil for an empty string.
    func text(_ name: String) throws -> String? { try read(name, "a string", \.text).flatMap { $0.isEmpty ? nil : $0 } }

    func integer(_ name: String) throws -> Int64? { try read(name, "an integer", \.integer) }

    /// Nil for 0 and -1, which mean no limit or the default.
    func positive(_ name: String) throws -> Int64? {
        guard let number = try integer(name), number != 0, number != -1 else { return nil }
        guard number > 0 else { throw invalid(name, "a positive number") }
        return number
    }

    func flag(_ name: String) throws -> Bool {
        try read(name, "true or false") { $0 == .bool(true) ? true : $0 == .bool(false) ? false : nil } ?? false
    }

    /// A single string counts as a list of one.
    func texts(_ name: String) throws -> [String]? {
        try read(name, "a list of strings") { member -> [String]? in
            member.text.map { [$0] } ?? (member.array?.count == member.textList.count ? member.textList : nil)
        }
    }

    func map(_ name: String) throws -> [String: JSONValue] {
        try read(name, "an object") { member -> [String: JSONValue]? in
            if case .object(let all) = member { all } else { nil }
        } ?? [:]
    }

    func textMap(_ name: String) throws -> [String: String] {
        try map(name).mapValues { member in
            guard member.text != nil || member == .null else { throw invalid(name, "an object of strings") }
            return member.text ?? ""
        }
    }

    func object(_ name: String) throws -> RequestFields { try child(.object(try map(name)), name) }

    func objects(_ name: String) throws -> [RequestFields] {
        try (read(name, "a list", \.array) ?? []).map { try child($0, name) }
    }

    func child(_ member: JSONValue, _ name: String) throws -> RequestFields {
        guard member == .null || member == .object(member.members) else { throw invalid(name, "an object") }
        let fields: RequestFields = RequestFields(member, path: "\(path)\(name).")
        children.append(fields)
        return fields
    }

    func invalid(_ name: String, _ expected: String) -> DockerError {
        DockerError(400, "invalid \(path)\(name.prefix(200)): expected \(expected)")
    }

    private func read<Value>(_ name: String, _ expected: String, _ convert: (JSONValue) -> Value?) throws -> Value? {
        guard let member = members[name.lowercased()] else { return nil }
        skip(name)
        guard let converted = convert(member) else { throw invalid(name, expected) }
        return converted
    }

    /// Go clients send every field, also those that the user has not set.
    static func isZero(_ value: JSONValue) -> Bool {
        switch value {
        case .object(let members): members.values.allSatisfy(isZero)
        case .array(let elements): elements.allSatisfy(isZero)
        default: value == .null || value == .bool(false) || value.integer == 0 || value.text == ""
        }
    }
}
