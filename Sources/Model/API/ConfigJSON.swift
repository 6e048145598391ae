// SPDX-License-Identifier: Apache-2.0
internal import JSONTree

// Configs are written and read thousands of times a second: their JSON is made and read without the general coder, which
// takes longer than everything else such a request needs. The bytes are the same.

extension ConfigView {
    /// What `JSON.encode` gives.
    public var json: [UInt8] {
        var json = JSONWriter("{\"data\":", reserving: 80 + data.utf8.count + name.utf8.count + namespace.utf8.count)
        json.put(quoted: data)
        json.put(",\"name\":")
        json.put(quoted: name)
        json.put(",\"namespace\":")
        json.put(quoted: namespace)
        json.put(",\"version\":")
        json.put(String(version))
        json.put("}")
        return json.bytes
    }
}

extension PutConfigRequest {
    /// Reads the plain form, `{"data": "text"}`.
    ///
    /// Nil says nothing about the bytes but that the general decoder must judge them: another member, half a character, what is
    /// no JSON at all.
    public init?(plain bytes: UnsafeRawBufferPointer) {
        var reader = JSONReader(bytes: bytes)
        guard reader.take("{"), reader.take("\"data\""), reader.take(":"), let data = reader.string(),
            reader.take("}"), reader.isAtEnd
        else { return nil }
        self.init(data: data)
    }
}
