// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Names of Compose files in the form that apps, services and volumes have: `a-z`, `0-9` and `-`.
package enum ObjectName {
    /// - Parameters:
    ///   - taken: names that others have already.
    ///   - most: characters.
    package static func make(_ text: String, besides taken: Set<String> = [], most: Int = 40) -> String {
        var name = ""
        for character in text.lowercased() {
            let isPlain = character.isASCII && (character.isLetter || character.isNumber)
            if isPlain { name.append(character) } else if !name.isEmpty, !name.hasSuffix("-") { name.append("-") }
        }
        while name.hasSuffix("-") { name.removeLast() }
        if name.isEmpty { name = "x" }
        guard name.count > most || taken.contains(name) else { return name }
        var tail = "-\(StableHash.short(text))"
        var number = 1
        while true {
            let candidate = name.prefix(most - tail.count) + tail
            if !taken.contains(String(candidate)) { return String(candidate) }
            number += 1
            tail = "-\(StableHash.short("\(text)\(number)"))"
        }
    }
}
