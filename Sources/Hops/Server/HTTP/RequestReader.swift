// SPDX-License-Identifier: Apache-2.0
internal import HopsModel
internal import NIOCore
internal import NIOEmbedded
internal import NIOHTTP1

/// Passes the bytes of a socket through NIO's HTTP decoder. Only the thread that creates it may use it.
final class RequestReader {
    static let malformed = HopsError(.invalid, "the request is not valid HTTP/1.1")

    private let socket: Socket
    private let channel: EmbeddedChannel
    /// It is reported after the parts that precede it.
    private var failure: HopsError?

    init(_ socket: Socket) {
        var limits = NIOHTTPDecoderLimitConfiguration()
        (limits.maxHeaderFieldSize, limits.maxHeaderListSize, limits.maxHeaderFieldCount) = (1 << 16, 1 << 16, 200)
        self.socket = socket
        channel = EmbeddedChannel(handler: ByteToMessageHandler(HTTPRequestDecoder(limitConfiguration: limits)))
    }

    // An incomplete request is of no interest once the connection has ended.
    deinit { _ = try? channel.finish() }

    /// Blocks until the next part has arrived. It has the socket's patience, so a byte now and then gains no time.
    func next() throws -> HTTPServerRequestPart {
        let deadline = ContinuousClock.now + .seconds(Socket.patienceSeconds)
        while true {
            if let part = try channel.readInbound(as: HTTPServerRequestPart.self) { return part }
            if let failure { throw failure }
            guard .now < deadline else { throw Socket.Closed() }
            let bytes = try socket.read { ByteBuffer(bytes: $0) }
            do { try channel.writeInbound(bytes) } catch HTTPParserError.headerOverflow {
                failure = HopsError(.invalid, "the URL or the headers of the request are too large")
            } catch { failure = Self.malformed }
        }
    }
}
