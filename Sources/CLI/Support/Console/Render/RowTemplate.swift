// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
package import Model

/// `--format '{{.Names}}: {{.Status}}'`, as docker has it: a line for each thing of an answer. Pure.
///
/// `table {{.ID}}\t{{.Names}}` sets tabs as columns under a head. Within braces also `json .`, `json .Labels`, a text in quotes, and
/// `range .NetworkSettings.Networks` … `end`.
package struct RowTemplate: Hashable, Sendable {
    private indirect enum Part: Hashable, Sendable {
        case text(String)
        case field([String])
        case json([String])
        case range([String], [Part])
    }

    private let isTable: Bool
    /// What stands between tabs.
    private let cells: [[Part]]

    /// Whether a text is one, and not the name of a format.
    package static func isMeant(by text: String) -> Bool { text.contains("{{") }

    init(_ template: String) throws(FieldTemplate.Flaw) {
        var text = template[...]
        isTable = text.hasPrefix("table ")
        if isTable { text = text.dropFirst("table ".count) }
        var rest = Substring(text.replacing("\\t", with: "\t").replacing("\\n", with: "\n"))
        cells = Self.cells(try Self.parts(&rest, inRange: false))
    }

    // MARK: - Reading

    private static func parts(_ rest: inout Substring, inRange: Bool) throws(FieldTemplate.Flaw) -> [Part] {
        var parts: [Part] = []
        while !rest.isEmpty {
            guard let open = rest.firstRange(of: "{{") else {
                parts.append(.text(String(rest)))
                rest = ""
                break
            }
            if open.lowerBound > rest.startIndex { parts.append(.text(String(rest[..<open.lowerBound]))) }
            rest = rest[open.upperBound...]
            guard let close = rest.firstRange(of: "}}") else {
                throw FieldTemplate.Flaw("`{{\(rest)` has no `}}`")
            }
            let words = rest[..<close.lowerBound].split(separator: " ").map(String.init)
            rest = rest[close.upperBound...]
            switch words.first ?? "" {
            case "end":
                guard inRange else { throw FieldTemplate.Flaw("`{{end}}` without a `{{range …}}` before it") }
                return parts
            case "range":
                let path = try path(words.dropFirst())
                parts.append(.range(path, try Self.parts(&rest, inRange: true)))
            case "json": parts.append(.json(try path(words.dropFirst())))
            case let word where word.hasPrefix("\""):
                parts.append(.text(words.joined(separator: " ").filter { $0 != "\"" }))
            default: parts.append(.field(try path(words[...])))
            }
        }
        guard !inRange else { throw FieldTemplate.Flaw("`{{range …}}` has no `{{end}}`") }
        return parts
    }

    /// `.State.Status`; `.` alone is all of it.
    private static func path(_ words: ArraySlice<String>) throws(FieldTemplate.Flaw) -> [String] {
        let text = words.joined(separator: " ")
        let isPlain = text.dropFirst().allSatisfy { $0.isLetter || $0.isNumber || $0 == "." || $0 == "_" }
        guard text.first == ".", isPlain else {
            throw FieldTemplate.Flaw(
                "unsupported template action `\(text)`: use fields such as {{.Name}}, json, range or end")
        }
        return text.split(separator: ".").map(String.init)
    }

    private static func cells(_ parts: [Part]) -> [[Part]] {
        var cells: [[Part]] = [[]]
        for part in parts {
            guard case .text(let text) = part else {
                cells[cells.count - 1].append(part)
                continue
            }
            for (index, piece) in text.parts(between: "\t").enumerated() {
                if index > 0 { cells.append([]) }
                if !piece.isEmpty { cells[cells.count - 1].append(.text(String(piece))) }
            }
        }
        return cells
    }

    // MARK: - Filling in

    /// What fields are taken from.
    private enum Subject {
        case row(DockerRow)
        case value(JSONValue)
        /// The head of a table: their names.
        case head

        func field(_ path: [String]) -> JSONValue {
            switch self {
            case .row(let row): return row.field(path) ?? .null
            case .value(let value): return value.member(path)
            case .head: return .text(RowTemplate.title(path.last ?? ""))
            }
        }
    }

    /// With a line end behind each line.
    /// - Throws: a usage error for a field that nothing in the answer has.
    package func filled(withJSON json: [UInt8], now: Timestamp) throws -> [UInt8] {
        guard !json.isEmpty else { return [] }
        let rows = Self.items(of: try JSONText.value(json)).map { DockerRow(own: $0, now: now) }
        // One may lack what the others have.
        for path in fields {
            guard let first = rows.first, !rows.contains(where: { $0.field(path) != nil }) else { continue }
            throw first.refusal(of: path)
        }
        guard isTable else {
            let lines = rows.map { "\(line(.row($0)).joined(separator: "\t"))\n" }
            return Array(lines.joined().utf8)
        }
        var table = Table(line(.head).map { Table.Column($0) })
        for row in rows { table.rows.append(line(.row(row)).map { Cell($0) }) }
        return Array(table.rendered(.plain).utf8)
    }

    private var fields: [[String]] {
        var fields: [[String]] = []
        for part in cells.joined() {
            switch part {
            case .text: continue
            case .field(let path), .json(let path), .range(let path, _): fields.append(path)
            }
        }
        return fields
    }

    private func line(_ subject: Subject) -> [String] { cells.map { Self.filled($0, subject) } }

    private static func filled(_ parts: [Part], _ subject: Subject) -> String {
        var text = ""
        for part in parts {
            switch part {
            case .text(let piece): text += piece
            case .field(let path): text += subject.field(path).plainText
            case .json(let path): text += subject.field(path).jsonText
            case .range(let path, let inner):
                for item in subject.field(path).elements { text += filled(inner, .value(item)) }
            }
        }
        return text
    }

    /// Those of a list, or the one thing that an answer is about.
    private static func items(of answer: JSONValue) -> [[String: JSONValue]] {
        var all = [answer]
        if case .array(let items) = answer { all = items }
        if case .array(let items) = answer.member(["items"]) { all = items }
        var objects: [[String: JSONValue]] = []
        for item in all {
            if case .object(let object) = item { objects.append(object) }
        }
        return objects
    }

    /// `CREATED AT` for `CreatedAt`.
    private static func title(_ name: String) -> String {
        var title = ""
        for character in name {
            if character.isUppercase, title.last?.isLowercase == true { title.append(" ") }
            title.append(character)
        }
        return title.uppercased()
    }
}
