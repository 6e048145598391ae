// SPDX-License-Identifier: Apache-2.0
internal import Synchronization

/// How much went through a stream.
package final class ByteCount: Sendable {
    private let count = Mutex<Int64>(0)

    package init() {}

    package var value: Int64 { count.withLock { $0 } }
    package func add(_ more: Int) { count.withLock { $0 += Int64(more) } }
}
