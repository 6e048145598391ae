// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import HTTPAPI
internal import Model
internal import NIOCore

/// A list of configs that is too large for one page. It is the same JSON as a short list, with one page in memory at a time.
///
/// Each page is read when it is sent, so a later page may be newer than `index`.
struct ConfigListStream: BodySource {
    let first: ItemList<ConfigView>
    let page: @Sendable (_ after: ObjectKey) async throws -> ConfigPage

    var contentType: String { "application/json" }
    var isEndless: Bool { false }
    /// A client that reads nothing must not keep its page for ever.
    var resumes: Bool { true }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        try await writer.write(ByteBuffer(string: "{\"index\":\(first.index),\"items\":["))
        var items = first.items, isLast = false, separator = ""
        while let last = items.last {
            var buffer = ByteBuffer()
            for item in items {
                buffer.writeString(separator)
                buffer.writeBytes(item.json)
                // `HiddenValues` reads a stream line by line.
                buffer.writeString("\n")
                separator = ","
            }
            try await writer.write(buffer)
            if isLast { break }
            let next = try await page(ObjectKey(namespace: last.namespace, name: last.name))
            (items, isLast) = (next.list.items, next.isLast)
        }
        try await writer.write(ByteBuffer(string: "]}"))
    }
}
