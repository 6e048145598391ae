// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Glibc
internal import Synchronization

/// A file that a stream is written to: there whole or not at all.
package final class DataFile: Sendable {
    private let file: Mutex<NewFile>

    package init(
        _ path: String,
        fault: @escaping @Sendable (_ verb: String, _ path: String, _ number: Int32) -> CLIError = {
            CLIError(.general, "cannot \($0) `\($1)`: \(String(cString: strerror($2)))")
        }
    ) throws(CLIError) {
        file = Mutex(try NewFile(path, fault: fault))
    }

    package func write(_ bytes: [UInt8]) throws { try file.withLock { try $0.write(bytes) } }
    package func finish() throws { try file.withLock { try $0.finish() } }
    package func discard() { file.withLock { $0.discard() } }
}

/// How much went through a stream.
package final class ByteCount: Sendable {
    private let count = Mutex<Int64>(0)

    package init() {}

    package var value: Int64 { count.withLock { $0 } }
    package func add(_ more: Int) { count.withLock { $0 += Int64(more) } }
}
