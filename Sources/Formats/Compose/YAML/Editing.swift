// SPDX-License-Identifier: Apache-2.0

// For callers that adapt a loaded project. They must keep its values in the long form.

extension Value {
    package static func make(_ content: Content, at place: Place) -> Value { Value(content, at: place) }
}

extension Mapping {
    /// Nil removes the key. A key that exists keeps its place in the file.
    package mutating func put(_ key: String, _ content: Value.Content?, at place: Place) {
        self[key] = content.map { Value($0, at: self[key]?.place ?? place) }
    }
}
