// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Synchronization

/// A file that a stream is written to: there whole or not at all.
final class DataFile: Sendable {
    private let file: Mutex<NewFile>

    init(_ path: String) throws(CLIError) {
        let made = try NewFile(path) { verb, path, number in
            CLIError(.general, "cannot \(verb) `\(path)`: \(String(cString: strerror(number)))")
        }
        file = Mutex(made)
    }

    func write(_ bytes: [UInt8]) throws { try file.withLock { try $0.write(bytes) } }
    func finish() throws { try file.withLock { try $0.finish() } }
    func discard() { file.withLock { $0.discard() } }
}

/// How much went through a stream.
final class ByteCount: Sendable {
    private let count = Mutex<Int64>(0)

    var value: Int64 { count.withLock { $0 } }
    func add(_ more: Int) { count.withLock { $0 += Int64(more) } }
}
