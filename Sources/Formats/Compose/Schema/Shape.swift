// SPDX-License-Identifier: Apache-2.0

/// What may stand under a key, how a later file changes it, and how it is written out: one table for all three, in `Schema`.
///
/// Reading gives every value its long form: what is short text in one file then merges with what is a map in another.
indirect enum Shape: Sendable {
    /// Taken as it is.
    case anything
    /// The text as written, also of what looks like a number.
    case text
    case flag
    case integer
    case number
    /// Text with a unit, or bytes. Becomes the number of bytes as text.
    case bytes
    /// `1m30s`. Becomes text as Go writes it.
    case duration
    /// Octal rights of a file. Becomes text such as `0440`.
    case mode
    /// A path, from the directory of the file when it is relative. Becomes an absolute one.
    case path
    /// The same, or an address of a repository.
    case context
    /// A list, of which what is the same counts once.
    case list(Shape, Sameness = .equal)
    /// The same, or one entry alone.
    case oneOrMore(Shape, Sameness = .equal)
    /// Names that the user chose.
    case map(Shape)
    case keys(Keys)
    /// A map with these keys, or a text that stands for it.
    case short(Keys, ShortForm)
    /// A map by name, or a list of names.
    case names(Shape, entry: Value.Content)
    /// `NAME=value` in a list, or a map. Becomes a map of texts; without a value the text is empty, or null where that says
    /// something.
    case pairs(keepsNull: Bool = false)
    /// The same, with values that are like `context`.
    case contexts
    /// A list of words, or text that is split as a shell would.
    case command
    /// A list, or text for a shell.
    case test
    case ports
    case hosts
    /// A number for both, or `soft` and `hard`.
    case limit
    /// `all`, or a number. `all` becomes -1.
    case count
    /// Like `keys`, but a later value that names another `driver` takes the place of all.
    case driven(Keys)
    /// `all`, or a list of devices.
    case gpus
    /// True, or the old form `{name: …}`.
    case external

    /// One text, or a list of them.
    static let texts = Shape.oneOrMore(.text)
}

/// When two entries of a list are the same, of which the later one counts.
enum Sameness: Sendable {
    case equal
    /// By the value of this key.
    case key(String)
    /// By the file in the container: one without a target is called like its source, and a relative one lies in this directory.
    case file(in: String)
    /// By address, port of the host, port of the container and protocol. No address is 0.0.0.0.
    case port

    func identity(of value: Value) -> Value.Content {
        switch self {
        case .equal: return value.content
        case .key(let key): return value[key]?.content ?? value.content
        case .file(let directory):
            guard let target = value["target"]?.text ?? value["source"]?.text else { return value.content }
            return .text(PathText.clean(PathText.absolute(target, from: directory)))
        case .port:
            guard let target = value["target"]?.integer else { return value.content }
            let address: String = value["host_ip"]?.text ?? "0.0.0.0"
            let published: String = value["published"]?.text ?? ""
            let kind: String = value["protocol"]?.text ?? "tcp"
            return .text("\(address) \(published) \(target)/\(kind)")
        }
    }

    /// Keeps the last of those that are the same, where the first one stood.
    func unique(_ values: [Value]) -> [Value] {
        var positions: [Value.Content: Int] = [:]
        var unique: [Value] = []
        unique.reserveCapacity(values.count)
        for value in values {
            let identity = identity(of: value)
            if let position = positions[identity] {
                unique[position] = value
            } else {
                positions[identity] = unique.count
                unique.append(value)
            }
        }
        return unique
    }
}

/// The text forms that stand for a map.
enum ShortForm: Sendable {
    /// The text is the value of one key.
    case key(String)
    case mount
    case device
}

/// The keys of a map that has fixed ones, in the order in which they are written out.
final class Keys: Sendable {
    struct Field: Sendable {
        let name: String
        let shape: Shape
        /// Whether `false`, 0 and an empty list say something.
        let keepsZero: Bool
        /// Whether a later value takes the place of an earlier one, even when it is null.
        let replaces: Bool

        init(_ name: String, _ shape: Shape, keepsZero: Bool = false, replaces: Bool = false) {
            self.name = name
            self.shape = shape
            self.keepsZero = keepsZero
            self.replaces = replaces
        }
    }

    let fields: [Field]
    private let positions: [String: Int]

    init(_ fields: [Field]) {
        self.fields = fields
        positions = Dictionary(uniqueKeysWithValues: fields.enumerated().map { ($1.name, $0) })
    }

    subscript(_ name: String) -> Field? { positions[name].map { fields[$0] } }

    func position(of name: String) -> Int? { positions[name] }
}
