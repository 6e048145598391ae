// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import HopsPlatform

/// A table cell for a value that may be unknown.
func cell(_ value: (some CustomStringConvertible)?) -> String { value?.description ?? "-" }

extension Int64 {
    var sizeText: String { byteSize(Double(self)) }
}

extension Timestamp {
    var inSeconds: Timestamp { Timestamp(microseconds: microseconds - microseconds % 1_000_000) }
}
