// SPDX-License-Identifier: Apache-2.0
internal import BaseText

package enum Dockerfile {
    /// The names that a builder looks for in a context.
    package static let defaultNames: [String] = ["Dockerfile", "dockerfile", "Containerfile"]
    /// The length of the longest image reference.
    private static let bytesMax: Int = 512

    /// The images that `FROM`, `COPY --from` and `RUN --mount` name, with build arguments expanded.
    package static func images(in text: String, arguments: [String: String]) -> [String] {
        var values: [String: String] = arguments
        var (names, stages): (Set<String>, Set<String>) = ([], ["scratch"])
        func add(_ word: String) {
            guard let name = expanded(word, values), !name.isEmpty, !stages.contains(name.lowercased()),
                Int(name) == nil
            else { return }
            names.insert(name)
        }
        for words in instructions(in: text) {
            let rest: ArraySlice<String> = words.dropFirst()
            switch words.first?.uppercased() {
            case "ARG":
                for pair in rest.map({ $0.splitBytes(at: "=", maxSplits: 1) }) where pair.count == 2 {
                    values[pair[0]] = values[pair[0]] ?? expanded(pair[1], values)
                }
            case "FROM":
                // Other forms are lines of a script, such as Python's `from a import b`.
                let plain: [String] = Array(rest.drop { $0.hasPrefix("--") })
                guard plain.count == 1 || plain.count == 3 && plain[1].uppercased() == "AS" else { continue }
                add(plain[0])
                if plain.count == 3 { stages.insert(plain[2].lowercased()) }
            case "COPY", "RUN":
                for pair in options(of: words) where ["--from", "from"].contains(pair[0]) { add(pair[1]) }
            default: break
            }
        }
        return names.sorted()
    }

    /// The names that `ARG` declares.
    package static func arguments(in text: String) -> [String] {
        let words: [String] = instructions(in: text).filter { $0.first?.uppercased() == "ARG" }.flatMap {
            $0.dropFirst()
        }
        return Set(words.compactMap { $0.splitBytes(at: "=").first }).sorted()
    }

    /// The name and value of each flag, and of each field of a mount.
    private static func options(of words: [String]) -> [[String]] {
        words.dropFirst().prefix { $0.hasPrefix("--") }
            .flatMap { $0.replacingBytes("--mount=", with: "").splitBytes(at: ",") }
            .map { $0.splitBytes(at: "=", maxSplits: 1) }.filter { $0.count == 2 }
    }

    /// The words of each line, without quotes. Continued lines are joined.
    private static func instructions(in text: String) -> [[String]] {
        var lines: [[String]] = []
        var isContinued: Bool = false
        for line in text.utf8.split(separator: 10) {
            var bytes: [UInt8] = line.drop { $0 <= 32 }.filter { $0 != 34 && $0 != 39 }
            while bytes.last ?? 255 <= 32 { bytes.removeLast() }
            guard let last = bytes.last, bytes[0] != UInt8(ascii: "#") else { continue }
            if !isContinued { lines.append([]) }
            isContinued = last == UInt8(ascii: "\\")
            lines[lines.count - 1] += bytes.dropLast(isContinued ? 1 : 0).split { $0 <= 32 }.map {
                String(decoding: $0, as: UTF8.self)
            }
        }
        return lines
    }

    /// Expands `$NAME`, `${NAME}`, `${NAME:-default}` and `${NAME:+other}`. Nil for other forms and for a long result.
    private static func expanded(_ word: String, _ values: [String: String]) -> String? {
        guard word.utf8.count <= bytesMax else { return nil }
        var rest: ArraySlice<UInt8> = ArraySlice(word.utf8)
        var result: [UInt8] = []
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "$") else {
                result.append(byte)
                continue
            }
            let hasBraces: Bool = rest.first == UInt8(ascii: "{")
            let key: ArraySlice<UInt8> = rest.dropFirst(hasBraces ? 1 : 0).prefix {
                $0 == UInt8(ascii: "_") || (48...57).contains($0) || (97...122).contains($0 | 0x20)
            }
            rest = rest[key.endIndex...]
            var value: String = values[String(decoding: key, as: UTF8.self)] ?? ""
            if hasBraces {
                guard let end = rest.firstIndex(of: UInt8(ascii: "}")) else { return nil }
                let modifier: ArraySlice<UInt8> = rest[..<end].drop { $0 == UInt8(ascii: ":") }
                guard let other = expanded(String(decoding: modifier.dropFirst(), as: UTF8.self), values) else {
                    return nil
                }
                switch modifier.first {
                case nil, UInt8(ascii: "?"): break
                case UInt8(ascii: "-"): if value.isEmpty { value = other }
                case UInt8(ascii: "+"): if !value.isEmpty { value = other }
                default: return nil
                }
                rest = rest[(end + 1)...]
            }
            guard result.count + value.utf8.count <= bytesMax else { return nil }
            result += value.utf8
        }
        return String(decoding: result, as: UTF8.self)
    }
}
