// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Crypto
package import Model
internal import Store

/// A kind of object that users edit, and how to derive its entity tag from the JSON that the API returns for it.
///
/// The tag covers only settings, so a change of status causes no conflict. It also changes when a deploy or a rollback
/// changes those settings.
package struct EditableObject: Sendable {
    /// The path of its PUT, PATCH and DELETE. It is read with the GET of this path, or else from the list at the parent.
    let path: String
    /// The fields of the reply that are settings. A dot descends into an object, or into each element of a list.
    /// Nil stands for the fields of the request body; an empty list makes `version` the tag.
    var settings: [String]?
    /// The reply leaves out some settings, such as a password. The tag then includes the index of the last edit.
    let hasHiddenSettings: Bool
    /// Writes reply with `version` as their ETag, so `If-Match` accepts that too.
    let acceptsVersion: Bool
    /// For a GET that also answers 200 without an object: the field that is then absent, false or empty.
    let presence: String?
    /// The field of the reply that has the name from the path.
    let nameField: String
    /// Further endpoints that change it, such as `PUT /v1/secrets/{name}/source`.
    let otherWrites: [String]
    /// Replaces the namespace and the name of the request, for objects that have other rules for them.
    let key: (@Sendable (APIRequest) throws -> ObjectKey)?

    package init(
        _ path: String, settings: [String]? = nil, hasHiddenSettings: Bool = false, acceptsVersion: Bool = false,
        presence: String? = nil, nameField: String = "name", otherWrites: [String] = [],
        key: (@Sendable (APIRequest) throws -> ObjectKey)? = nil
    ) {
        self.path = path
        self.settings = settings
        self.hasHiddenSettings = hasHiddenSettings
        self.acceptsVersion = acceptsVersion
        self.presence = presence
        self.nameField = nameField
        self.otherWrites = otherWrites
        self.key = key
    }

    /// Nil for an object that is the only one of its kind, or a part of another object.
    var listPath: String? { path.hasSuffix("}") ? path.lastIndex(of: "/").map { String(path[..<$0]) } : nil }

    func isChanged(by endpoint: EndpointDescription) -> Bool {
        if otherWrites.contains("\(endpoint.method.rawValue) \(endpoint.path)") { return true }
        return endpoint.path == path && [.put, .patch, .delete].contains(endpoint.method)
    }

    func exists(in view: JSONValue) -> Bool {
        guard let presence else { return true }
        return ![.null, .bool(false), .array([])].contains(view[presence] ?? .null)
    }

    func tag(of view: JSONValue, lastEdit: UInt64) -> UInt64 {
        guard let settings, !settings.isEmpty else { return Self.version(of: view) ?? 0 }
        let values: [JSONValue] = settings.map { Self.value(at: $0.split(separator: ".")[...], in: view) }
        let text: String = JSONValue.array(values + [.unsigned(lastEdit)]).jsonText
        return SHA256.hash(data: Array(text.utf8)).prefix(7).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
    }

    /// - Parameter view: nil if the API has no such object.
    func meets(_ condition: Precondition, view: JSONValue?, lastEdit: UInt64) -> Bool {
        switch condition {
        case .none: return true
        case .absent: return view.map { !exists(in: $0) } ?? true
        case .version(let expected):
            guard let view else { return false }
            return expected == tag(of: view, lastEdit: lastEdit)
                || (acceptsVersion && expected == Self.version(of: view))
        }
    }

    private static func version(of view: JSONValue) -> UInt64? { view["version"]?.integer.map { UInt64(clamping: $0) } }

    private static func value(at path: ArraySlice<Substring>, in value: JSONValue) -> JSONValue {
        guard let name = path.first else { return value }
        // Elements without the field, such as a node that has just joined, do not count.
        if let elements = value.array {
            return .array(elements.map { Self.value(at: path, in: $0) }.filter { $0 != .null })
        }
        return Self.value(at: path.dropFirst(), in: value[String(name)] ?? .null)
    }
}
