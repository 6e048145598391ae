// SPDX-License-Identifier: Apache-2.0

/// Flags behind a verb of `docker compose`, in the words of this program. Those that are the same in both are left as they are. Pure.
package enum ComposeFlags {
    private static let lists: Set = ["ps", "ls", "images", "volumes"]
    private static let ends: Set = ["up", "down", "stop", "restart"]
    private static let endTimes: Set = ["-t", "--time", "--timeout"]

    package struct Found: Hashable, Sendable {
        package var words: [String] = []
        /// How long containers were to get for their end; here that is a matter of the service.
        package var seconds: Int?
    }

    /// `--format json` gives `-o json`.
    /// - Parameter given: behind the verb.
    package static func read(_ given: ArraySlice<String>, of verb: String) -> Found {
        var found = Found(), rest = given
        while let word = rest.popFirst() {
            if word == "--" {
                found.words.append(word)
                found.words += rest
                break
            }
            let equals = word.firstIndex(of: "=")
            let name = equals.map { String(word[..<$0]) } ?? word
            let value: String? = equals.map { String(word[word.index(after: $0)...]) } ?? rest.first
            var isTaken = true
            if verb == "events", name == "--json" {
                found.words += ["-o", "json"]
                continue
            } else if lists.contains(verb), name == "--format", let value, ["json", "table"].contains(value) {
                found.words += ["-o", value]
            } else if verb == "ps", name == "--status", let value {
                found.words += ["--filter", "status=\(value)"]
            } else if ends.contains(verb), endTimes.contains(name), let value, let seconds = Int(value) {
                // `--timeout 5m`, with a unit, is how long to wait, as without `compose`.
                found.seconds = seconds
            } else {
                found.words.append(word)
                isTaken = false
            }
            if isTaken, equals == nil { rest.removeFirst() }
        }
        return found
    }
}
