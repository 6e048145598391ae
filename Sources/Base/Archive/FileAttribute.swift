// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// An extended attribute that goes with a copy of its file: of a user, an access list, a program's capabilities, or what a file
/// system keeps in another one. What belongs to the machine, as labels of SELinux, stays there.
struct FileAttribute: Hashable {
    /// Not always UTF-8.
    var name: [UInt8]
    var value: [UInt8]

    /// As the kernel has it, of one value and of all names.
    private static let valueBytesMax = 64 << 10
    /// Of one file, so that a header has room for them.
    private static let bytesMax = 900 << 10

    static func isCopied(_ name: [UInt8]) -> Bool {
        isUnprivileged(name) || isCapability(name) || name.starts(with: "trusted.".utf8)
    }

    /// The owner of a file may set it.
    static func isUnprivileged(_ name: [UInt8]) -> Bool {
        name.starts(with: "user.".utf8) || AccessList.allCases.contains { $0.attribute == name }
    }

    static func isCapability(_ name: [UInt8]) -> Bool { name.elementsEqual("security.capability".utf8) }

    /// Sorted by name; none where the file system knows no such thing, or the file has gone.
    /// - Parameter path: for people.
    static func all(of file: FilePath, in directory: Int32, _ path: FilePath) throws(ArchiveError) -> [Self] {
        var names = [CChar](repeating: 0, count: 1 << 10)
        var count = hm_list_attributes(directory, file.c, &names, names.count)
        if count == -Int(ERANGE) {
            names = [CChar](repeating: 0, count: valueBytesMax)
            count = hm_list_attributes(directory, file.c, &names, names.count)
        }
        if count == 0 || isAbsent(count) { return [] }
        guard count > 0 else { throw .system("read the attributes of", path.text, Int32(-count)) }
        let found = names[..<count].split(separator: 0).map { name in name.map { UInt8(truncatingIfNeeded: $0) } }
        var attributes: [Self] = []
        var value = [UInt8](repeating: 0, count: valueBytesMax)
        for name in found.sorted(by: { $0.lexicographicallyPrecedes($1) }) where isCopied(name) {
            let length = hm_get_attribute(directory, file.c, FilePath(name).c, &value, value.count)
            // It may have been taken away since.
            if isAbsent(length) { continue }
            guard length >= 0 else { throw .system("read the attributes of", path.text, Int32(-length)) }
            attributes.append(Self(name: name, value: Array(value[..<length])))
        }
        guard attributes.reduce(0, { $0 + $1.name.count + $1.value.count }) <= bytesMax else {
            throw ArchiveError("`\(path.text)` has more than \(bytesMax >> 10) KiB of extended attributes")
        }
        return attributes
    }

    private static func isAbsent(_ result: Int) -> Bool {
        [Int(ENOENT), Int(EOPNOTSUPP), Int(ENODATA)].contains(-result)
    }

    /// Gives it to a file. A file system that knows no such thing does without.
    func set(on file: FilePath, in directory: Int32, _ path: FilePath) throws(ArchiveError) {
        let result = hm_set_attribute(directory, file.c, FilePath(name).c, value, value.count)
        guard result == 0 || result == -EOPNOTSUPP else {
            throw .system("set the attribute `\(FilePath(name).text)` of", path.text, -result)
        }
    }
}

// In pax headers, as GNU tar and libarchive have them.
extension FileAttribute {
    private static let prefix = Array("SCHILY.xattr.".utf8)
    private static let percent = Array("%25".utf8)
    /// An equals sign would end the key.
    private static let equals = Array("%3D".utf8)

    var record: (key: [UInt8], value: [UInt8]) {
        let escaped = name.flatMap { byte -> [UInt8] in
            byte == UInt8(ascii: "%") ? Self.percent : byte == UInt8(ascii: "=") ? Self.equals : [byte]
        }
        return (Self.prefix + escaped, value)
    }

    /// Nil for a record about something else, and for what belongs to the machine that another program wrote the stream on.
    init?(key: [UInt8], value: [UInt8]) {
        guard key.starts(with: Self.prefix) else { return nil }
        var name: [UInt8] = []
        var rest = key.dropFirst(Self.prefix.count)
        while let byte = rest.first {
            let isEquals = rest.starts(with: Self.equals)
            name.append(isEquals ? UInt8(ascii: "=") : byte)
            rest = rest.dropFirst(isEquals || rest.starts(with: Self.percent) ? 3 : 1)
        }
        guard Self.isCopied(name) else { return nil }
        self.init(name: name, value: value)
    }
}
