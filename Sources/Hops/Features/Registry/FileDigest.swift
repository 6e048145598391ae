// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import HopsFiles

extension ModelFile {
    /// Measures the chunks that `read` produces, and writes them to `target` if there is one.
    public init(path: String, savingTo target: String?, read: (([UInt8]) throws -> Void) throws -> Void) throws {
        var (hash, size) = (SHA256(), Int64(0))
        func measure(writer: FileWriter?) throws {
            try read { chunk in
                hash.update(data: chunk)
                size += Int64(chunk.count)
                try writer?.write(chunk)
            }
        }
        if let target { try Files.write(target) { try measure(writer: $0) } } else { try measure(writer: nil) }
        let digest = hash.finalize().map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        self.init(path: path, size: size, sha256: digest)
    }
}
