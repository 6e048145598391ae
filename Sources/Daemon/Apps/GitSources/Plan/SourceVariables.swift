// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Compose
package import Model

/// The stored variables of a source or of its previews.
///
/// They are stored as one `.env` file. Its first line, a comment, lists the removed names.
package struct SourceVariables: Equatable, Sendable {
    private static let removedMark: String = "# hivemind removed: "
    private static let countMax: Int = 1_000
    private static let nameBytesMax: Int = 255
    /// More than a request may send as a file, so that the largest stored file can still be changed.
    private static let bytesMax: Int = 128 << 10

    private var definitions: [VariableDefinition]
    /// Oldest first.
    private var removed: [String] = []

    /// An old record may have invalid lines. No commit could be deployed with them, so a change drops them.
    package init(stored: Secret?) {
        let text: String = stored?.text ?? ""
        definitions = VariableDefinition.split(text).definitions
        guard text.hasPrefix(Self.removedMark) else { return }
        removed = text.dropFirst(Self.removedMark.count).prefix { !$0.isNewline }.split(separator: " ").map(String.init)
    }

    /// Nil if there is nothing to store.
    package var stored: Secret? {
        let header: [String] = removed.isEmpty ? [] : [Self.removedMark + removed.joined(separator: " ")]
        let lines: [String] = header + definitions.map(\.line)
        return lines.isEmpty ? nil : Secret(lines.joined(separator: "\n") + "\n")
    }

    package var names: [String] { Set(definitions.map(\.name)).sorted() }

    /// The variables that a user has removed or set to an empty value.
    package var cleared: Set<String> { Set(removed + definitions.filter(\.isEmpty).map(\.name)) }

    /// Sets and removes the variables that a request names. The others stay.
    /// - Parameter file: the content of a `.env` file. An empty text removes all variables.
    /// - Returns: the names of the stored variables that the request left as they were.
    @discardableResult
    package mutating func apply(file: Secret?, _ changes: [KeptProject.Variable]) throws(Problem) -> [String] {
        let before: [String] = names
        let (listed, invalidLine) = VariableDefinition.split(file?.text ?? "")
        if let invalidLine {
            throw Problem(
                .badRequest, "line \(invalidLine) of the variables is invalid: nothing was changed",
                hint: "write one NAME=value on each line, and close every quote")
        }
        try Self.check(changes, and: listed)
        // The last change of a name counts.
        var values: [String: KeptProject.Variable] = [:]
        for change in changes { values[change.name] = change }
        var literals: [VariableDefinition] = []
        var removals: [String] = file?.text == "" ? before : []
        for name in values.keys.sorted() {
            if let value = values[name]?.value {
                literals.append(.literal(name, value.text))
            } else {
                removals.append(name)
            }
        }
        remove(removals)
        // Literal values come first, because the file may refer to them.
        set(literals + listed.filter { values[$0.name] == nil })
        guard definitions.count <= Self.countMax, stored?.text.utf8.count ?? 0 <= Self.bytesMax else {
            throw Self.tooLarge
        }
        let named = Set<String>(removals + values.keys + listed.map(\.name))
        return before.filter { !named.contains($0) }
    }

    private static var tooLarge: Problem {
        Problem(
            .badRequest, "a source may have at most \(countMax) variables with \(bytesMax >> 10) KiB in all",
            hint: "remove some with --env-rm, or keep large values in secrets")
    }

    private static func check(_ changes: [KeptProject.Variable], and listed: [VariableDefinition]) throws(Problem) {
        guard max(changes.count, listed.count) <= countMax else { throw tooLarge }
        for name in changes.map(\.name) where !VariableFile.isName(name) || name.utf8.count > nameBytesMax {
            // The name is not repeated, because a mistyped one may contain the value.
            throw Problem(
                .badRequest, "invalid variable name: nothing was changed",
                hint: "use at most \(nameBytesMax) letters, digits and underscores")
        }
    }

    private mutating func remove(_ names: [String]) {
        var seen: Set<String> = []
        let gone: [String] = names.filter { seen.insert($0).inserted }
        definitions.removeAll { seen.contains($0.name) }
        removed = (removed.filter { !seen.contains($0) } + gone).suffix(Self.countMax)
    }

    /// A value sees only the variables above it, so a stored one that refers to a new one moves below that.
    private mutating func set(_ new: [VariableDefinition]) {
        let names = Set<String>(new.map(\.name))
        removed.removeAll(where: names.contains)
        var waiting = definitions.filter { !names.contains($0.name) }.map {
            (definition: $0, references: $0.references)
        }
        definitions = []
        for position in 0...new.count {
            var later = Set<String>(new[position...].map(\.name))
            waiting = waiting.filter { definition, references in
                guard later.contains(definition.name) || !references.isDisjoint(with: later) else {
                    definitions.append(definition)
                    return false
                }
                later.insert(definition.name)
                return true
            }
            if position < new.count { definitions.append(new[position]) }
        }
    }
}
