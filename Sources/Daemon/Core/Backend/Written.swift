// SPDX-License-Identifier: Apache-2.0

/// What a write left behind.
package struct Written<Value: Sendable>: Sendable {
    package var value: Value
    /// The object did not exist before.
    package var created: Bool
    /// Commit index of the write.
    package var index: UInt64
    /// Where to follow long work: an operation id.
    package var operation: String?

    package init(value: Value, created: Bool, index: UInt64, operation: String? = nil) {
        self.value = value
        self.created = created
        self.index = index
        self.operation = operation
    }
}
