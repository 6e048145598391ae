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

    /// `shop.db_password`. A key that makes the name invalid or too long is shortened and ends with a hash.
    static func file(_ key: String, _ kind: FileKind, app: String) -> String {
        let name: String = "\(app).\(key)"
        do throws(Problem) {
            if kind == .secret { try Validation.secretName(name) } else { try Validation.configName(name) }
            return name
        } catch {
            return "\(app).\(make(key, most: .max).prefix(max(1, 54 - app.count)))-\(StableHash.short(key))"
        }
    }

    /// `shop-data-{replica}`, with the part before the placeholder shortened if the name is too long.
    static func replicaVolume(_ text: String) -> String {
        let name: String = text.lowercased().replacing("_", with: "-")
        let parts: [Substring] = name.split(separator: ReplicaVolumes.placeholder, omittingEmptySubsequences: false)
        // Other faults are reported where the volume is mounted.
        guard parts.count == 2, parts[0].count + parts[1].count > 36 else { return name }
        return "\(make(name, most: .max).prefix(26))-\(StableHash.short(name))-\(ReplicaVolumes.placeholder)"
    }

    static func isAlias(_ text: String) -> Bool {
        Validation.faults(of: ServiceSpec(name: "x", image: "x", aliases: [text])).isEmpty
    }
}
