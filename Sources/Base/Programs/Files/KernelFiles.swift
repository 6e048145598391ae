// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Reads a small file to its end, also one below /proc, which has no size. A pipe that has no writer is empty.
/// - Returns: nil if it cannot be opened, with `errno` set.
package func readText(_ path: String, bytesMax: Int = 8 << 20) -> String? {
    let file: Int32 = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
    guard file >= 0 else { return nil }
    defer { close(file) }
    // Callers read hundreds of files at a time, so the buffer is not filled with zeros.
    return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 4096) { chunk in
        var bytes: [UInt8] = []
        while bytes.count < bytesMax {
            let count: Int = read(file, chunk.baseAddress, chunk.count)
            if count < 0 && errno == EINTR { continue }
            if count <= 0 { break }
            bytes.append(contentsOf: UnsafeBufferPointer(rebasing: chunk[..<count]))
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}

/// The number after `key` in a file of the kernel, such as `MemTotal:` in /proc/meminfo.
package func number(after key: String, in text: String?) -> Int64? {
    for line in (text ?? "").utf8.split(separator: UInt8(ascii: "\n")) {
        let words = line.split(maxSplits: 2) { $0 <= UInt8(ascii: " ") }
        if words.count > 1, words[0].elementsEqual(key.utf8) { return Int64(Substring(words[1])) }
    }
    return nil
}

/// Changes a setting in a file of the kernel. It does nothing if the process or the cgroup has ended meanwhile.
package func writeText(_ text: String, to path: String) {
    let file: Int32 = open(path, O_WRONLY | O_CLOEXEC)
    guard file >= 0 else { return }
    _ = writeAll(Array(text.utf8), to: file)
    close(file)
}
