// SPDX-License-Identifier: Apache-2.0
internal import HTTPAPI
internal import Logs
internal import Model
internal import NIOCore

/// Log lines as newline-delimited JSON, or each as an event: many a write where there are many, and what is new at once.
struct LogStream: BodySource {
    private static let writeBytes = 64 << 10

    let lines: LogLines
    let follow: Bool
    /// Server-sent events, for what reads nothing else.
    var isEvents = false

    var contentType: String { isEvents ? "text/event-stream" : "application/x-ndjson" }
    var isEndless: Bool { follow }
    var isSearch: Bool { true }
    /// From the time of the last line.
    var resumes: Bool { follow }
    /// Lines of JSON have no place for one: each reader takes all that comes for JSON. There the kernel notices.
    var heartbeat: ByteBuffer? { follow && isEvents ? ByteBuffer(string: ":\n\n") : nil }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        var json: [UInt8] = []
        json.reserveCapacity(2 * Self.writeBytes)
        for try await batch in lines {
            for line in batch {
                // One line: JSON writes line ends in text as `\n`.
                if isEvents { json += "data: ".utf8 }
                line.append(to: &json)
                json.append(UInt8(ascii: "\n"))
                if isEvents { json.append(UInt8(ascii: "\n")) }
                if json.count >= Self.writeBytes { try await write(&json, to: writer) }
            }
            if !json.isEmpty { try await write(&json, to: writer) }
        }
    }

    private func write(_ json: inout [UInt8], to writer: BodyStreamWriter) async throws {
        try await writer.write(ByteBuffer(bytes: json))
        json.removeAll(keepingCapacity: true)
    }
}
