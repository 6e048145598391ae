// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import DaemonSupport
internal import NIOCore

package struct DockerReply: Sendable {
    /// Runs exactly once, after the headers were sent. It is cancelled when the client disconnects or the daemon stops, but
    /// not when the client only closes its sending half. If it throws, the client sees an incomplete body.
    package typealias Producer = @Sendable (DockerStream) async throws -> Void

    enum Body: Sendable {
        case bytes([UInt8])
        case stream(Producer)
        case hijack(Producer)
    }

    package var status: Int
    package var headers: [String: String] = [:]
    var body: Body

    package init(_ status: Int, type: String? = nil, bytes: [UInt8] = []) {
        self.status = status
        body = .bytes(bytes)
        headers["Content-Type"] = type
    }

    package static func json(_ value: JSONValue, status: Int = 200) -> DockerReply {
        DockerReply(status, type: "application/json", bytes: value.jsonLine)
    }

    static func error(_ error: DockerError) -> DockerReply {
        error.status == 304 ? DockerReply(304) : .json(["message": .text(error.message)], status: error.status)
    }

    /// A chunked body.
    package static func stream(type: String = "application/json", _ produce: @escaping Producer) -> DockerReply {
        var reply: DockerReply = DockerReply(200, type: type)
        reply.body = .stream(produce)
        return reply
    }

    /// Takes over the connection, and closes it when `converse` returns.
    package static func hijack(isTerminal: Bool, _ converse: @escaping Producer) -> DockerReply {
        var reply: DockerReply = DockerReply(200, type: streamType(isTerminal: isTerminal))
        reply.body = .hijack(converse)
        return reply
    }

    package static func streamType(isTerminal: Bool) -> String {
        "application/vnd.docker.\(isTerminal ? "raw" : "multiplexed")-stream"
    }
}

/// The body of a streamed reply, or a hijacked connection. Many tasks may write, and one may read.
package struct DockerStream: Sendable {
    package enum Kind: UInt8, Sendable { case stdout = 1, stderr, engineError }

    let wire: Wire
    let isChunked: Bool

    /// Waits while the client does not read. Cancelling a write in progress closes the connection.
    package func write(_ bytes: [UInt8]) async throws {
        guard !bytes.isEmpty else { return }
        var buffer: ByteBuffer = wire.channel.allocator.buffer(capacity: bytes.count + 16)
        if isChunked { buffer.writeString("\(String(bytes.count, radix: 16))\r\n") }
        buffer.writeBytes(bytes)
        if isChunked { buffer.writeString("\r\n") }
        try await wire.write(buffer)
        try await CPUShare.paceStream()
    }

    package func write(json value: JSONValue) async throws { try await write(value.jsonLine) }

    /// The input of a hijacked connection. Nil at its end, and when the task is cancelled.
    package func read() async -> [UInt8]? { await wire.read().map { Array(buffer: $0) } }

    package func close() { wire.channel.close(promise: nil) }

    /// Output of a container that has no terminal.
    package static func frame(_ kind: Kind, _ bytes: [UInt8]) -> [UInt8] {
        var frame: [UInt8] = [kind.rawValue, 0, 0, 0]
        withUnsafeBytes(of: UInt32(bytes.count).bigEndian) { frame += $0 }
        return frame + bytes
    }
}
