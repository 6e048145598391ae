// SPDX-License-Identifier: Apache-2.0

/// The name of an image or a registry together with the namespace that owns it: `team//docker.io/library/web:1`.
///
/// Nodes store a namespace's images, and the state its registry logins, under this form. No valid image reference
/// contains `//`, so an unscoped name can never reach them.
public struct ScopedName: Hashable, Sendable, CustomStringConvertible {
    /// The value of `?owner=` that means the cluster.
    public static let cluster: String = "*"

    /// Nil for an image or login that the whole cluster shares.
    public var owner: String?
    public var name: String

    public init(owner: String?, name: String) {
        self.owner = owner
        self.name = name
    }

    public init(_ text: String) {
        let bytes = text.utf8
        let prefix = bytes.prefix { (97...122).contains($0) || (48...57).contains($0) || $0 == UInt8(ascii: "-") }
        let rest = bytes[prefix.endIndex...]
        guard !prefix.isEmpty, rest.starts(with: "//".utf8) else {
            self.init(owner: nil, name: text)
            return
        }
        self.init(
            owner: String(decoding: prefix, as: UTF8.self), name: String(decoding: rest.dropFirst(2), as: UTF8.self))
    }

    public var description: String { owner.map { "\($0)//\(name)" } ?? name }
}

extension ServiceSpec {
    /// The name under which nodes pull and store the image.
    public var storedImage: String { ScopedName(owner: imageOwner, name: image).description }
}
