// SPDX-License-Identifier: Apache-2.0
internal import BaseText

// Configs are written and read thousands of times a second: their JSON is made and read without the general coder, which
// takes longer than everything else such a request needs. The bytes are the same.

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
