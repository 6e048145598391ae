// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import Crypto

/// What a tar stream of this program says of its files, in a few bytes: names, kinds, owners, modes, links and contents, in their
/// order. Times, extended attributes and holes are left out: file systems differ in what they keep and add.
///
/// It judges nothing: of what is no such stream it is some summary.
struct TarSummary {
    private var contents = TarContents()
    private var hash = SHA256()

    /// Files, directories and links.
    var entries: Int { contents.entries }
    var digest: [UInt8] { Array(hash.finalize()) }

    /// - Parameter bytes: the next ones, cut anywhere.
    mutating func take(_ bytes: [UInt8]) {
        let reduced = contents.reduce(bytes)
        reduced.withUnsafeBytes { hash.update(bufferPointer: $0) }
    }
}
