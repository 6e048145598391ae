// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import BaseText
internal import Glibc
internal import HopsFiles
internal import HopsModel
internal import Idioms

/// The files of one image layer. The same files always give the same bytes.
struct Layer {
    enum Entry {
        case directory(mode: Int)
        case link(String)
        case text(String, isExecutable: Bool)
        case file(source: String)
    }

    /// By absolute path.
    private(set) var entries: [String: Entry] = [:]

    mutating func add(_ entry: Entry, at path: String) {
        let path = Self.normalized(path)
        entries[path] = entry
        var parent = Files.parent(path)
        while parent != "/", entries[parent] == nil {
            entries[parent] = .directory(mode: parent == "/tmp" ? 0o1777 : 0o755)
            parent = Files.parent(parent)
        }
    }

    /// Adds a file or a tree. A relative link within the tree stays a link; any other link is followed.
    mutating func addTree(_ source: String, as target: String, skipping isSkipped: (String) -> Bool) throws {
        func visit(_ path: String, as target: String, root: String, depth: Int) throws {
            guard depth < 64 else { throw HopsError(.failed, "`\(path)` is nested too deeply for an image") }
            var buffer = [UInt8](repeating: 0, count: 4096)
            let length = buffer.withUnsafeMutableBytes { bytes in
                bytes.bindMemory(to: CChar.self).baseAddress.map { readlink(path, $0, 4096) } ?? -1
            }
            let link = String(utf8: buffer[..<max(length, 0)])
            if length > 0, depth > 0, !link.hasBytePrefix("/"),
                Self.normalized("\(Files.parent(path))/\(link)").hasBytePrefix(root + "/")
            {
                add(.link(link), at: target)
            } else if Files.isRegular(path) {
                add(.file(source: path), at: target)
            } else if Files.isDirectory(path) {
                add(.directory(mode: 0o755), at: target)
                for name in Files.list(path) where !isSkipped("\(path)/\(name)") {
                    try visit("\(path)/\(name)", as: "\(target)/\(name)", root: root, depth: depth + 1)
                }
            }
        }
        let root = try Files.resolve(source)
        try visit(root, as: target, root: root, depth: 0)
    }

    /// Passes the layer's tar stream to `output`.
    func write(to output: (UnsafeRawBufferPointer) throws -> Void) throws {
        var buffer = [UInt8](repeating: 0, count: 1 << 20)
        func put(_ bytes: [UInt8]) throws { try bytes.withUnsafeBytes(output) }
        for (path, entry) in entries.sorted(on: \.key) {
            switch entry {
            case .directory(let mode): try put(Self.header(path, type: "5", mode: mode))
            case .link(let target): try put(Self.header(path, type: "2", mode: 0o777, link: target))
            case .text(let text, let isExecutable):
                let size = Int64(text.utf8.count)
                try put(Self.header(path, type: "0", mode: isExecutable ? 0o755 : 0o644, size: size))
                try put(text.utf8 + TarMember.padding(size))
            case .file(let source):
                let descriptor = open(source, O_RDONLY | O_CLOEXEC)
                var status = stat()
                guard descriptor >= 0, fstat(descriptor, &status) == 0 else { throw Files.error("read `\(source)`") }
                defer { close(descriptor) }
                // Python compiles a module again unless its source has the time that its cache recorded.
                let time = path.hasByteSuffix(".py") ? max(status.st_mtim.tv_sec, 0) : 0
                let (size, mode) = (Int64(status.st_size), status.st_mode & 0o111 == 0 ? 0o644 : 0o755)
                try put(Self.header(path, type: "0", mode: mode, size: size, time: time))
                var left = Int(size)
                while left > 0 {
                    let count = read(descriptor, &buffer, min(left, 1 << 20))
                    guard count > 0 else { throw HopsError(.failed, "`\(source)` changed while it was being read") }
                    try buffer.withUnsafeBytes { try output(UnsafeRawBufferPointer(rebasing: $0[..<count])) }
                    left -= count
                }
                try put(TarMember.padding(size))
            }
        }
        try put(TarMember.end)
    }

    /// Without `.`, `..` and empty parts.
    static func normalized(_ path: String) -> String {
        guard !path.hasBytePrefix("/") || strstr(path, "/.") != nil || strstr(path, "//") != nil else { return path }
        var parts: [String] = []
        for part in path.splitBytes(at: "/") where part != "." {
            if part == ".." { _ = parts.popLast() } else { parts.append(part) }
        }
        return "/" + parts.joined(separator: "/")
    }

    /// A ustar header, after a pax header for values that do not fit. `TarMember` cannot write modes and links.
    private static func header(
        _ path: String, type: String, mode: Int, size: Int64 = 0, time: Int = 0, link: String = ""
    ) -> [UInt8] {
        let name = String(utf8: path.utf8.dropFirst())
        let extended = [("path", name, name.utf8.count > 100), ("linkpath", link, link.utf8.count > 100)]
        let records = (extended + [("size", "\(size)", size >= 1 << 33)]).filter(\.2).map { key, value, _ in
            let count = key.utf8.count + value.utf8.count + 3
            return "\(count + "\(count + "\(count)".count)".count) \(key)=\(value)\n"
        }.joined()
        var (block, sum) = ([UInt8](repeating: 0, count: 512), 8 * 32)
        func set(_ text: String, at offset: Int, width: Int = 100) {
            var text = text
            text.withUTF8 { bytes in
                var index = 0
                while index < min(bytes.count, width) {
                    block[offset + index] = bytes[index]
                    sum += Int(bytes[index])
                    index += 1
                }
            }
        }
        set(name, at: 0)
        set(String(mode, radix: 8), at: 100)
        set(String(size % (1 << 33), radix: 8), at: 124)
        set(String(time, radix: 8), at: 136, width: 11)
        set(type, at: 156)
        set(link, at: 157)
        set("ustar\u{0}00", at: 257)
        set(String(sum, radix: 8), at: 148)
        guard !records.isEmpty else { return block }
        let length = Int64(records.utf8.count)
        return header("/pax", type: "x", mode: 0o644, size: length) + Array(records.utf8) + TarMember.padding(length)
            + block
    }
}
