// SPDX-License-Identifier: Apache-2.0
internal import BaseText

public struct ConfigView: Hashable, Codable, Sendable {
    public var name: String
    public var namespace: String
    public var data: String
    /// The unique commit index of the write, also its ETag.
    public var version: UInt64
    /// Only in the response to a write: whether the config is new.
    public var created: Bool?
    /// True for a file of a project. Only a caller with the permission `secret` reads its data.
    public var sensitive: Bool?

    public init(name: String, namespace: String, data: String, version: UInt64) {
        self.name = name
        self.namespace = namespace
        self.data = data
        self.version = version
    }
}

extension ConfigView {
    /// What `JSON.encode` gives.
    public var json: [UInt8] {
        var json = JSONWriter("{", reserving: 96 + data.utf8.count + name.utf8.count + namespace.utf8.count)
        if created == true { json.put("\"created\":true,") }
        if created == false { json.put("\"created\":false,") }
        json.put("\"data\":")
        json.put(quoted: data)
        json.put(",\"name\":")
        json.put(quoted: name)
        json.put(",\"namespace\":")
        json.put(quoted: namespace)
        if sensitive == true { json.put(",\"sensitive\":true") }
        json.put(",\"version\":")
        json.put(String(version))
        json.put("}")
        return json.bytes
    }
}
