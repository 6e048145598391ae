// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// A path as the kernel has it: bytes, which need not be text. As text, a name that is none would be lost or become another.
struct FilePath: Hashable {
    var bytes: [UInt8]

    init(_ bytes: some Sequence<UInt8>) { self.bytes = Array(bytes) }
    init(_ text: String) { bytes = Array(text.utf8) }
    init(joining parts: some Sequence<FilePath>) { bytes = Array(parts.map(\.bytes).joined(separator: [Self.slash])) }

    private static let slash = UInt8(ascii: "/")

    /// For system calls.
    var c: [CChar] { bytes.map { CChar(truncatingIfNeeded: $0) } + [0] }
    /// For people.
    var text: String { String(decoding: bytes, as: UTF8.self) }
    var isEmpty: Bool { bytes.isEmpty }
    var isDirectory: Bool { bytes.last == Self.slash }
    /// Ends in `/.`, which means the entries of a directory.
    var isContent: Bool { bytes.suffix(2).elementsEqual("/.".utf8) }
    /// Its names, without those that mean the same directory.
    var parts: [FilePath] { bytes.split(separator: Self.slash).map { FilePath($0) }.filter { $0 != FilePath(".") } }

    /// Opens the path as if `root` were `/`. A path over the kernel's length limit is opened in several steps.
    /// - Returns: a descriptor, or the negated error number.
    func open(in root: Int32, _ flags: Int32) -> Int32 {
        guard bytes.count >= PATH_MAX, let cut = bytes[..<Int(PATH_MAX)].lastIndex(of: Self.slash), cut > 0 else {
            return hm_open_in_root(root, c, flags, 0)
        }
        let above = hm_open_in_root(root, FilePath(bytes[..<cut]).c, O_RDONLY | O_DIRECTORY, 0)
        guard above >= 0 else { return above }
        defer { close(above) }
        return FilePath(bytes[cut...]).open(in: above, flags)
    }

    static func / (left: Self, right: Self) -> Self { Self(left.bytes + [slash] + right.bytes) }
}
