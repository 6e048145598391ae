// SPDX-License-Identifier: Apache-2.0

/// What a write left behind.
struct Written<Value: Sendable>: Sendable {
    var value: Value
    /// The object did not exist before.
    var created: Bool
    /// Commit index of the write.
    var index: UInt64
    /// Where to follow long work: an operation id.
    var operation: String?
}
