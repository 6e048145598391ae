// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Paths as text: no file is looked at.
public enum PathText {
    /// - Parameters:
    ///   - directory: an absolute path, where relative ones begin.
    ///   - home: what `~` stands for, if that is known.
    @inline(never) public static func absolute(_ path: String, from directory: String, home: String? = nil) -> String {
        if path == "~" || path.hasPrefix("~/"), let home { return clean(home + path.dropFirst()) }
        return path.hasBytePrefix("/") || isWindows(path) ? path : clean(directory + "/" + path)
    }

    /// Without `.`, `..` and doubled slashes.
    @inline(never) public static func clean(_ path: String) -> String {
        var parts: [String] = []
        for part in path.splitBytes(at: "/") where part != "." {
            if part != ".." {
                parts.append(part)
            } else if !parts.isEmpty, parts.last != ".." {
                parts.removeLast()
            } else if !path.hasBytePrefix("/") {
                parts.append(part)
            }
        }
        let joined = parts.joined(separator: "/")
        return path.hasBytePrefix("/") ? "/" + joined : joined.isEmpty ? "." : joined
    }

    @inline(never) public static func directory(of path: String) -> String {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    @inline(never) public static func name(of path: String) -> String {
        path.splitBytes(at: "/").last ?? ""
    }

    /// Whether the source of a mount is a path, not the name of a volume.
    static func isPath(_ source: String) -> Bool {
        source.first.map { "./~".contains($0) } == true || isWindows(source)
    }

    /// `C:\data`, or `\\.\pipe\name`.
    static func isWindows(_ path: String) -> Bool {
        let bytes = Array(path.utf8.prefix(3))
        if bytes.starts(with: [0x5C, 0x5C]) { return true }
        return bytes.count > 1 && (0x61...0x7A).contains(bytes[0] | 0x20) && bytes[1] == UInt8(ascii: ":")
    }
}
