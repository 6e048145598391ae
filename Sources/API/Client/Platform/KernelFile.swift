// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Files the kernel makes up as they are read. They have no size and come page by page: only an empty read is their end,
/// not a short one, which Foundation takes for it.
enum KernelFile {
    /// Nil when it cannot be read, as after the end of its process.
    static func text(_ path: String) -> String? {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65536)
        while true {
            let count = read(file, &chunk, chunk.count)
            if count < 0 && errno == EINTR { continue }
            guard count >= 0 else { return nil }
            if count == 0 { return String(utf8: bytes) }
            bytes += chunk[0..<count]
        }
    }

    /// Where something is mounted below a directory, in the order it was mounted.
    /// - Parameter table: as in `/proc/self/mounts`; blanks in a path stand there as `\040`.
    static func mountPoints(_ table: String, below directory: String) -> [String] {
        table.split(separator: "\n").compactMap { line in
            let fields = line.split(separator: " ")
            guard fields.count > 1 else { return nil }
            let path = unescaped(fields[1])
            return path.hasPrefix(directory + "/") ? path : nil
        }
    }

    private static func unescaped(_ text: Substring) -> String {
        let parts = text.parts(between: "\\")
        var bytes = Array((parts.first ?? "").utf8)
        for part in parts.dropFirst() {
            if let code = UInt8(part.prefix(3), radix: 8) { bytes.append(code) }
            bytes += part.dropFirst(3).utf8
        }
        return String(utf8: bytes)
    }
}
