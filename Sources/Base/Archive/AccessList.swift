// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Converts POSIX ACLs between the kernel's extended attribute and the text that `tar --acls` reads and writes.
enum AccessList: String, CaseIterable {
    case access, `default`

    var attribute: [UInt8] { Array("system.posix_acl_\(rawValue)".utf8) }
    var paxKey: String { "SCHILY.acl.\(rawValue)" }

    /// The kernel's tags, in the order that it requires.
    private static let tags: [(tag: UInt32, word: Substring, hasID: Bool)] = [
        (1, "user", false), (2, "user", true), (4, "group", false), (8, "group", true), (16, "mask", false),
        (32, "other", false),
    ]
    private static let letters: [(bit: UInt32, letter: Character)] = [(4, "r"), (2, "w"), (1, "x")]

    /// - Parameter value: a 4-byte version, then tag (2), permissions (2) and id (4) of each entry, little-endian.
    static func text(of value: [UInt8]) -> [UInt8] {
        var text = ""
        for start in stride(from: 4, through: value.count - 8, by: 8) {
            guard let kind = tags.first(where: { $0.tag == UInt32(value[start]) }) else { continue }
            let id = value[(start + 4)..<(start + 8)].reversed().reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
            let bits = UInt32(value[start + 2])
            let permissions = String(letters.map { bits & $0.bit == 0 ? "-" : $0.letter })
            text += "\(kind.word):\(kind.hasID ? String(id) : ""):\(permissions)\n"
        }
        return Array(text.utf8)
    }

    /// An entry for a name that this machine does not know is left out. Returns nil for text without entries.
    static func value(of text: [UInt8]) -> [UInt8]? {
        var entries: [(tag: UInt32, id: UInt32, bits: UInt32)] = []
        for line in text.split(whereSeparator: { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: ",") }) {
            let words = String(decoding: line.prefix { $0 != UInt8(ascii: "#") }, as: UTF8.self)
                .split(separator: ":", omittingEmptySubsequences: false)
            guard words.count >= 3,
                let kind = tags.first(where: { $0.word == words[0] && $0.hasID == !words[1].isEmpty })
            else { continue }
            // star and bsdtar add the id as a fourth field.
            let given = UInt32(words.count > 3 ? words[3] : words[1])
            guard let id = kind.hasID ? given ?? id(of: String(words[1]), isUser: kind.tag == 2) : UInt32.max else {
                continue
            }
            entries.append((kind.tag, id, letters.reduce(0) { words[2].contains($1.letter) ? $0 | $1.bit : $0 }))
        }
        guard !entries.isEmpty else { return nil }
        var numbers: [UInt32] = [2]
        for entry in entries.sorted(by: { ($0.tag, $0.id) < ($1.tag, $1.id) }) {
            numbers += [entry.tag | entry.bits << 16, entry.id]
        }
        return numbers.flatMap { number in withUnsafeBytes(of: number.littleEndian) { Array($0) } }
    }

    private static func id(of name: String, isUser: Bool) -> UInt32? {
        var buffer = [CChar](repeating: 0, count: 64 << 10)
        if isUser {
            var (entry, found) = (passwd(), UnsafeMutablePointer<passwd>?.none)
            return getpwnam_r(name, &entry, &buffer, buffer.count, &found) == 0 && found != nil ? entry.pw_uid : nil
        }
        var (entry, found) = (group(), UnsafeMutablePointer<group>?.none)
        return getgrnam_r(name, &entry, &buffer, buffer.count, &found) == 0 && found != nil ? entry.gr_gid : nil
    }
}
