// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// Turns blocks of zeros into holes in files that nothing else uses yet. Restic does so only for runs of 512 KiB.
package struct HolePuncher {
    private static let blockBytes: Int = 4_096
    /// A file is read only if it has zeros at the end of such a part.
    private static let partBytes: Int = 64 << 10
    private static let depthMax: Int = 200
    private static let zeros: [UInt8] = [UInt8](repeating: 0, count: blockBytes)

    private var reader: EntryReader = EntryReader()

    /// Blocks.
    package static func punch(below path: String) throws {
        var puncher: HolePuncher = HolePuncher()
        try puncher.visit(try OpenFile(directory: path), depth: 0)
    }

    private mutating func visit(_ directory: OpenFile, depth: Int) throws {
        for name in try directory.names() {
            guard let status = try directory.status(of: name.terminated) else { continue }
            var entry: TreeEntry = TreeEntry(status)
            if entry.type == S_IFDIR, depth < Self.depthMax, let inner = try directory.open(name, O_RDONLY) {
                try visit(inner, depth: depth + 1)
            }
            guard status.isRegular, status.size >= Self.partBytes, let file = try directory.open(name, O_RDWR),
                try hasZeros(file, size: status.size)
            else { continue }
            // A write changes the time, and clears the capabilities.
            try reader.complete(&entry, of: name.terminated, in: directory)
            try punch(file, size: status.size)
            try TreeBuilder.setMetadata(entry, of: name.terminated, in: directory)
        }
    }

    private func hasZeros(_ file: OpenFile, size: Int) throws -> Bool {
        try stride(from: Self.partBytes, through: size, by: Self.partBytes).contains { end in
            try file.read(64, at: end - 64).allSatisfy { $0 == 0 }
        }
    }

    private func punch(_ file: OpenFile, size: Int) throws {
        var offset: Int = 0
        while case let data = FileMirror.data(in: file, from: offset, size: size), !data.isEmpty {
            let bytes: [UInt8] = try file.read(min(data.count, 16 * Self.partBytes), at: data.lowerBound)
            guard !bytes.isEmpty else { return }
            var start: Int = 0
            for end in stride(from: 0, through: bytes.count, by: Self.blockBytes) {
                if bytes[end...].starts(with: Self.zeros) { continue }
                // A file system without holes keeps the zeros.
                if start < end { _ = hm_punch_hole(file.raw, Int64(data.lowerBound + start), Int64(end - start)) }
                start = end + Self.blockBytes
            }
            offset = data.lowerBound + bytes.count
        }
    }
}
