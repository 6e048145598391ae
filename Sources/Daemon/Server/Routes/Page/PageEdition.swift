// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import Idioms
internal import Model
internal import PageFiles

/// The files of the page as they are served. What the first of them names is below a path that changes with any of them,
/// so that a browser keeps them and asks for none again. Modules import one another by relative paths, which keep that prefix.
struct PageEdition: Sendable {
    /// The path's part that changes.
    let name: String
    let files: [String: [UInt8]]

    static let current: PageEdition = {
        var files: [String: [UInt8]] = [:]
        var number = 0
        while let entry = page_file_at(number)?.pointee {
            number += 1
            files[String(cString: entry.name)] = Array(UnsafeBufferPointer(start: entry.bytes, count: entry.count))
        }
        return PageEdition(files)
    }()

    init(_ sources: [String: [UInt8]]) {
        var hash = SHA256()
        for (name, bytes) in sources.sorted(on: \.key) {
            hash.update(data: Array("\(name) \(bytes.count)\n".utf8))
            hash.update(data: bytes)
        }
        let name = Hexadecimal.text(Array(hash.finalize().prefix(8)))
        var files = sources
        files["index.html"] = sources["index.html"].map { Self.first($0, of: sources, edition: name) }
        self.name = name
        self.files = files
    }

    /// Whether a part of a path is the name of an edition, of this program or of another, and not a folder.
    static func isName(_ part: String) -> Bool {
        part.utf8.count == 16 && part.allSatisfy(\.isHexDigit)
    }

    /// The first file, which has all modules asked for at once, and not each when another one that has come names it.
    private static func first(_ bytes: [UInt8], of files: [String: [UInt8]], edition: String) -> [UInt8] {
        var lines: [Substring] = []
        for line in String(utf8: bytes).parts(between: "\n") {
            if line == "</head>" {
                lines += modules(from: "main.js", in: files).dropFirst()
                    .map { "<link rel=\"modulepreload\" href=\"/page/\($0)\">" }
            }
            lines.append(line)
        }
        let parts = lines.joined(separator: "\n").split(separator: "\"/page/", omittingEmptySubsequences: false)
        return Array(parts.joined(separator: "\"/page/\(edition)/").utf8)
    }

    /// A module and all that it needs, each once, the nearest first.
    static func modules(from name: String, in files: [String: [UInt8]]) -> [String] {
        var found = [name], next = 0
        while next < found.count {
            for line in (files[found[next]] ?? []).split(separator: UInt8(ascii: "\n"))
            where line.starts(with: "import ".utf8) {
                // import { draw, h } from '../base/dom.js';
                let parts = String(utf8: line).split(separator: "'")
                guard parts.count == 3, parts[1].hasPrefix(".") else { continue }
                let module = resolve(parts[1], from: found[next])
                if !found.contains(module) { found.append(module) }
            }
            next += 1
        }
        return found
    }

    private static func resolve(_ relative: Substring, from importer: String) -> String {
        var path = importer.split(separator: "/").dropLast()
        for part in relative.split(separator: "/") where part != "." {
            if part == ".." { path = path.dropLast() } else { path.append(part) }
        }
        return path.joined(separator: "/")
    }
}
