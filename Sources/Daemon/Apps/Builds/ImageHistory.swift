// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Buildah can neither cache nor commit steps on top of an image whose history does not list each layer.
enum ImageHistory {
    /// - Returns: the config with one entry for each layer; nil if it needs no change.
    static func completed(_ config: String) -> String? {
        guard let document = JSONValue(parsing: config), case .object(var members) = document else { return nil }
        let layers: Int = document["rootfs"]?["diff_ids"]?.array?.count ?? 0
        let history: [JSONValue] = document["history"]?.array ?? []
        let listed: Int = history.count { $0["empty_layer"] != .bool(true) }
        guard listed != layers else { return nil }
        let entry: JSONValue = ["created": "1970-01-01T00:00:00Z", "comment": "imported"]
        let added: [JSONValue] = Array(repeating: entry, count: listed < layers ? layers - listed : layers)
        members["history"] = .array(added + (listed < layers ? history : []))
        return JSONValue.object(members).jsonText
    }
}
