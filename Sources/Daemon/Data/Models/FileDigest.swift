// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import Model

/// The digest of a file as its hub names it, made while the bytes come.
struct FileDigest {
    /// Source: the specification of Git LFS.
    private static let pointerBytesMax: Int64 = 1_023
    private static let pointerStart: [UInt8] = Array("version https://git-lfs.github.com/spec/".utf8)

    private let file: WeightsFile
    /// The first bytes, of a file that is small enough to be a pointer.
    private var start: [UInt8] = []
    private var sha256: SHA256?
    private var git: Insecure.SHA1?
    private(set) var count: Int64 = 0

    init(_ file: WeightsFile) {
        self.file = file
        if file.digest?.hasPrefix("sha256:") == true { sha256 = SHA256() }
        if file.digest?.hasPrefix("git:") == true {
            var hash = Insecure.SHA1()
            // What git hashes.
            hash.update(data: Array("blob \(file.sizeBytes)\0".utf8))
            git = hash
        }
    }

    mutating func add(_ bytes: [UInt8]) {
        sha256?.update(data: bytes)
        git?.update(data: bytes)
        count += Int64(bytes.count)
        if file.sizeBytes <= Self.pointerBytesMax, start.count < Self.pointerStart.count {
            start.append(contentsOf: bytes.prefix(Self.pointerStart.count))
        }
    }

    /// Whether this is the text that Git LFS keeps in the place of a large file. Its digest may well be right.
    var isPointer: Bool { start.starts(with: Self.pointerStart) }

    /// Whether these were all bytes of the file and no others; where the hub knows no digest, as many as it has.
    var isRight: Bool {
        guard count == file.sizeBytes else { return false }
        if let sha256 { return file.digest == "sha256:" + Hexadecimal.text(sha256.finalize()) }
        if let git { return file.digest == "git:" + Hexadecimal.text(git.finalize()) }
        return true
    }
}
