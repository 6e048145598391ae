// SPDX-License-Identifier: Apache-2.0
internal import BaseText

enum Dockerfile {
    /// The names after `FROM` and `--from=`, with simple references to build arguments expanded.
    static func images(in text: String, arguments: [String: String]) -> [String] {
        var values: [String: String] = arguments
        var names: Set<String> = []
        for line in text.split(whereSeparator: \.isNewline) {
            let words: [String] = line.split(whereSeparator: \.isWhitespace).map(String.init)
            let rest: ArraySlice<String> = words.dropFirst()
            switch words.first?.uppercased() {
            case "ARG":
                for pair in rest.map({ $0.splitBytes(at: "=", maxSplits: 1) }) where pair.count == 2 {
                    values[pair[0]] = values[pair[0]] ?? pair[1].filter { !"\"'".contains($0) }
                }
            case "FROM": names.formUnion(rest.drop { $0.hasPrefix("--") }.prefix(1))
            case "COPY": names.formUnion(rest.filter { $0.hasPrefix("--from=") }.map { String($0.dropFirst(7)) })
            default: break
            }
        }
        let longestFirst: [(key: String, value: String)] = values.sorted { $0.key.count > $1.key.count }
        return names.sorted().map { name in
            longestFirst.filter { !$0.value.containsBytes("$") }.reduce(name) {
                $0.replacingBytes("${\($1.key)}", with: $1.value).replacingBytes("$\($1.key)", with: $1.value)
            }
        }
    }
}
