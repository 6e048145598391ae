// SPDX-License-Identifier: Apache-2.0

/// Keeps a large optional value on the heap, so that the struct around it is small and cheap to copy.
///
/// The property keeps its value semantics and its JSON. Reflection sees its name with a leading underscore.
@propertyWrapper
public struct Boxed<Value: Hashable & Sendable>: Hashable, Sendable {
    @usableFromInline
    enum Storage: Hashable, Sendable {
        case absent
        indirect case present(Value)
    }

    @usableFromInline var storage: Storage = .absent

    @inlinable public init(wrappedValue: Value?) { self.wrappedValue = wrappedValue }

    @inlinable public var wrappedValue: Value? {
        get { if case .present(let value) = storage { value } else { nil } }
        set { storage = if let newValue { .present(newValue) } else { .absent } }
    }
}

extension Boxed: Encodable where Value: Encodable {
    public func encode(to encoder: any Encoder) throws { try wrappedValue.encode(to: encoder) }
}

extension KeyedEncodingContainer {
    /// A synthesized `encode(to:)` chooses this overload, and so omits nil as it does for a plain optional.
    mutating func encode(_ boxed: Boxed<some Encodable & Hashable & Sendable>, forKey key: Key) throws {
        if case .present(let value) = boxed.storage { try encode(value, forKey: key) }
    }
}
