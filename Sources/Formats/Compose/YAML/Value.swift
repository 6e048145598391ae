// SPDX-License-Identifier: Apache-2.0

/// Where something stands: the file as it was named, and a line from 1.
public struct Place: Sendable, Hashable, CustomStringConvertible {
    public var file: String
    public var line: Int

    public init(file: String, line: Int) {
        self.file = file
        self.line = line
    }

    public var description: String { "\(file):\(line)" }
}

/// A value of a Compose file, with the place it came from. Two values are equal when they say the same, wherever they stand.
public struct Value: Sendable {
    public enum Content: Sendable {
        case null
        case bool(Bool)
        case integer(Int)
        case number(Double)
        case text(String)
        case list([Value])
        case map(Mapping)
        /// Written without quotes: its key decides whether that is a text, a number or a boolean. In a project, it is a text.
        case plain(String)
    }

    /// What a later file asks of an earlier one.
    enum Tag: Sendable {
        case none
        /// `!reset`: what was said before goes.
        case reset
        /// `!override`: this takes its place, without merging.
        case override
    }

    /// One reference: values are copied in every step, and most copies change nothing.
    ///
    /// `@unchecked`: it changes only while one value owns it.
    private final class Storage: @unchecked Sendable {
        var content: Content
        var place: Place
        var tag: Tag

        init(_ content: Content, _ place: Place, _ tag: Tag) {
            self.content = content
            self.place = place
            self.tag = tag
        }
    }

    private var storage: Storage

    @inline(never) init(_ content: Content, at place: Place, tag: Tag = .none) {
        storage = Storage(content, place, tag)
    }

    public internal(set) var content: Content {
        @inline(never) get { storage.content }
        @inline(never) set {
            if isKnownUniquelyReferenced(&storage) {
                storage.content = newValue
            } else {
                storage = Storage(newValue, storage.place, storage.tag)
            }
        }
    }

    /// In a map, the line of the key.
    public internal(set) var place: Place {
        @inline(never) get { storage.place }
        @inline(never) set { storage = Storage(storage.content, newValue, storage.tag) }
    }

    var tag: Tag { storage.tag }

    /// The text of a scalar that is none of the others.
    public var text: String? {
        @inline(never) get {
            switch storage.content {
            case .text(let text), .plain(let text): text
            default: nil
            }
        }
    }

    public var list: [Value]? { @inline(never) get { if case .list(let list) = storage.content { list } else { nil } } }
    public var map: Mapping? { @inline(never) get { if case .map(let map) = storage.content { map } else { nil } } }
    public var integer: Int? { if case .integer(let integer) = storage.content { integer } else { nil } }
    public var bool: Bool? { if case .bool(let bool) = storage.content { bool } else { nil } }
    public var isNull: Bool { if case .null = storage.content { true } else { false } }

    /// What stands under a key, when this is a map that has it.
    public subscript(_ key: String) -> Value? { @inline(never) get { map?[key] } }
}

extension Value: Hashable {
    public static func == (one: Value, other: Value) -> Bool {
        one.storage === other.storage || one.storage.content == other.storage.content
    }

    public func hash(into hasher: inout Hasher) { hasher.combine(storage.content) }
}

/// What stands without quotes equals the text it is: whether it is a number instead, its key has decided before values are compared.
extension Value.Content: Hashable {
    public static func == (one: Self, other: Self) -> Bool {
        switch (one, other) {
        case (.null, .null): true
        case (.bool(let one), .bool(let other)): one == other
        case (.integer(let one), .integer(let other)): one == other
        case (.number(let one), .number(let other)): one == other
        case (.text(let one), .text(let other)), (.text(let one), .plain(let other)),
            (.plain(let one), .text(let other)),
            (.plain(let one), .plain(let other)):
            one == other
        case (.list(let one), .list(let other)): one == other
        case (.map(let one), .map(let other)): one == other
        default: false
        }
    }

    public func hash(into hasher: inout Hasher) {
        switch self {
        case .null: hasher.combine(0)
        case .bool(let bool): hasher.combine(bool)
        case .integer(let integer): hasher.combine(integer)
        case .number(let number): hasher.combine(number)
        case .text(let text), .plain(let text): hasher.combine(text)
        case .list(let list): hasher.combine(list)
        case .map(let map): hasher.combine(map)
        }
    }
}
