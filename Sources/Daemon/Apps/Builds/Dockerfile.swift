// SPDX-License-Identifier: Apache-2.0
internal import BaseText

enum Dockerfile {
    /// The images that `FROM`, `COPY --from` and `RUN --mount` name, with simple references to build arguments expanded.
    static func images(in text: String, arguments: [String: String]) -> [String] {
        var values: [String: String] = arguments
        var (names, stages): (Set<String>, Set<String>) = ([], ["scratch"])
        for line in text.split(whereSeparator: \.isNewline) {
            let words: [String] = line.split(whereSeparator: \.isWhitespace).map(String.init)
            let rest: ArraySlice<String> = words.dropFirst()
            switch words.first?.uppercased() {
            case "ARG":
                for pair in rest.map({ $0.splitBytes(at: "=", maxSplits: 1) }) where pair.count == 2 {
                    values[pair[0]] = values[pair[0]] ?? pair[1].filter { !"\"'".contains($0) }
                }
            case "FROM":
                // Other forms are lines of a script, such as Python's `from a import b`.
                let plain: [String] = Array(rest.drop { $0.hasPrefix("--") })
                guard plain.count == 1 || plain.count == 3 && plain[1].uppercased() == "AS" else { continue }
                if !stages.contains(plain[0].lowercased()) { names.insert(plain[0]) }
                if plain.count == 3 { stages.insert(plain[2].lowercased()) }
            case "COPY", "RUN":
                let options: [String] = rest.prefix { $0.hasPrefix("--") }.flatMap {
                    $0.replacingBytes("--mount=", with: "").splitBytes(at: ",")
                }
                for pair in options.map({ $0.splitBytes(at: "=", maxSplits: 1) }) where pair.count == 2 {
                    let isStage: Bool = stages.contains(pair[1].lowercased()) || Int(pair[1]) != nil
                    if ["--from", "from"].contains(pair[0]), !isStage { names.insert(pair[1]) }
                }
            default: break
            }
        }
        let plain: [String: String] = values.filter { $0.value.utf8.count <= bytesMax && !$0.value.containsBytes("$") }
        return names.sorted().compactMap { expanded($0, plain) }
    }

    /// The length of the longest image reference.
    private static let bytesMax: Int = 512

    /// Nil if the result is too long for an image reference. An unknown argument stays as it is written.
    private static func expanded(_ name: String, _ values: [String: String]) -> String? {
        let parts: [String] = name.splitBytes(at: "$", omittingEmpty: false)
        var result: String = parts.first ?? ""
        for part in parts.dropFirst() where result.utf8.count <= bytesMax {
            let hasBraces: Bool = part.hasBytePrefix("{")
            let key: Substring.UTF8View = part.utf8.dropFirst(hasBraces ? 1 : 0).prefix { byte in
                hasBraces
                    ? byte != UInt8(ascii: "}")
                    : byte == UInt8(ascii: "_") || (48...57).contains(byte) || (97...122).contains(byte | 0x20)
            }
            let rest: String = String(decoding: part.utf8.dropFirst(key.count + (hasBraces ? 2 : 0)), as: UTF8.self)
            result += values[String(decoding: key, as: UTF8.self)].map { $0 + rest } ?? "$" + part
        }
        return result.utf8.count <= bytesMax ? result : nil
    }
}
