// SPDX-License-Identifier: Apache-2.0

/// A resolved Compose project: files merged, variables put in, paths absolute, profiles applied.
public struct Project: Sendable {
    public var name: String
    /// Where relative paths begin.
    public var directory: String
    /// In the order of the files.
    public var services: [Service]
    /// Services that no active profile turns on, or that nobody asked for.
    public var leftOut: [String]
    /// What the services use, by name. What nobody uses is not here.
    public var networks: [Network]
    public var volumes: [Volume]
    public var secrets: [Source]
    public var configs: [Source]
    /// What to know about the files, in the order it was found.
    public var remarks: [Remark]
    /// Everything in the form of `docker compose config`, keys without a typed field included.
    public var values: Mapping
    public var origin: Origin = Origin()
    /// `depends_on` of services that could do with one that is off, which `values` does not name.
    var writtenNeeds: [String: Value] = [:]

    /// What begins with `x-` at the left of a file.
    public var extensions: Mapping { Mapping(values.entries.filter { $0.key.hasPrefix("x-") }) }
}

/// Something with a name that a later step may ask for rare keys of.
public protocol Described: Sendable {
    /// The name in the file.
    var name: String { get }
    /// All keys, in the long form; the typed fields are made of it.
    var values: Mapping { get }
    /// Where it begins.
    var place: Place { get }
}

extension Described {
    /// Keys that say something, in the order of `docker compose config`.
    public var keys: [String] { values.keys }
    /// What stands under a key, in the long form.
    public subscript(_ key: String) -> Value? { values[key] }
    /// Where a key was last said; of what nobody wrote, where this begins.
    public func place(of key: String) -> Place { values[key]?.place ?? place }
}
