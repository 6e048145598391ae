// SPDX-License-Identifier: Apache-2.0

extension Sequence {
    /// In ascending order of the key. Elements with equal keys keep their order.
    @inlinable public func sorted<Key: Comparable>(on key: (Element) -> Key) -> [Element] {
        sorted { key($0) < key($1) }
    }
}

extension Collection {
    @inlinable public var nilIfEmpty: Self? { isEmpty ? nil : self }
}

extension Collection where Element: Equatable {
    /// Like `split`, but keeps the empty parts.
    @inlinable public func parts(between separator: Element, maxSplits: Int = .max) -> [SubSequence] {
        split(separator: separator, maxSplits: maxSplits, omittingEmptySubsequences: false)
    }
}

extension Dictionary {
    /// A key that occurs several times keeps its first value.
    @inlinable public init(keepingFirst pairs: some Sequence<(Key, Value)>) {
        self.init(pairs) { first, _ in first }
    }
}
