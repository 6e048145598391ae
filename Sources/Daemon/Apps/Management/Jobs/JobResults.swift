// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Model

extension JobResults {
    static let mark = "::result "

    /// - Parameter lines: of each task in the order it wrote them.
    package mutating func take(_ lines: [AppLogLine]) {
        for line in lines {
            if let notice = line.notice {
                if !notices.contains(notice) { notices.append(notice) }
            } else if line.text.utf8.starts(with: Self.mark.utf8),
                let index = items.firstIndex(where: { $0.task == line.task.raw })
            {
                let bytes = Array(line.text.utf8.dropFirst(Self.mark.utf8.count))
                var end = min(bytes.count, Self.bytesMax)
                // Not within a character.
                while end < bytes.count, bytes[end] & 0xc0 == 0x80 { end -= 1 }
                items[index].result = String(decoding: bytes[..<end], as: UTF8.self)
                items[index].truncated = end < bytes.count
            }
        }
    }
}
