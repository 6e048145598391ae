// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOPosix
import NIOSSL
import Synchronization
import TestSupport

/// A server of a test on loopback that speaks whatever the test has it say.
final class LoopbackServer: Sendable {
    enum Step: Sendable {
        case say(String)
        /// TLS from the next byte on.
        case secure
        case close
    }

    /// Looks at what has come and not been taken, takes what it understands, and says what to do. Called for each new
    /// connection with nothing, and whenever more has come.
    typealias Answer = @Sendable (_ bytes: inout [UInt8], _ connection: Int) -> [Step]

    let port: Int
    private let channel: any Channel
    private let count: Counter

    final class Counter: Sendable { let value = Mutex(0) }

    var connections: Int { count.value.withLock { $0 } }

    private init(port: Int, channel: any Channel, count: Counter) {
        (self.port, self.channel, self.count) = (port, channel, count)
    }

    /// - Parameters:
    ///   - port: 0 for a free one.
    ///   - isSecure: speaks TLS from the first byte on.
    static func start(
        port: Int = 0, tls: NIOSSLContext? = nil, isSecure: Bool = false, answer: @escaping Answer
    ) async throws -> LoopbackServer {
        let count = Counter()
        let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if isSecure, let tls {
                        try channel.pipeline.syncOperations.addHandler(NIOSSLServerHandler(context: tls))
                    }
                    let number = count.value.withLock {
                        $0 += 1
                        return $0
                    }
                    try channel.pipeline.syncOperations.addHandler(
                        Conversation(tls: tls, number: number, answer: answer))
                }
            }
            .bind(host: "127.0.0.1", port: port).get()
        guard let port = channel.localAddress?.port else { throw TestFailure("no port") }
        return LoopbackServer(port: port, channel: channel, count: count)
    }

    func stop() async throws { try await channel.close() }

    /// The same without waiting, for `defer`.
    func close() { channel.close(promise: nil) }

    /// Only touched on its channel's loop.
    private final class Conversation: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let tls: NIOSSLContext?
        private let number: Int
        private let answer: Answer
        private var bytes: [UInt8] = []

        init(tls: NIOSSLContext?, number: Int, answer: @escaping Answer) {
            (self.tls, self.number, self.answer) = (tls, number, answer)
        }

        func channelActive(context: ChannelHandlerContext) { goOn(context) }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            bytes += unwrapInboundIn(data).readableBytesView
            goOn(context)
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

        private func goOn(_ context: ChannelHandlerContext) {
            for step in answer(&bytes, number) {
                switch step {
                case .say(let text):
                    context.writeAndFlush(NIOAny(context.channel.allocator.buffer(string: text)), promise: nil)
                case .secure:
                    guard let tls else { return context.close(promise: nil) }
                    do {
                        try context.pipeline.syncOperations.addHandler(
                            NIOSSLServerHandler(context: tls), position: .first)
                    } catch { context.close(promise: nil) }
                case .close: context.close(promise: nil)
                }
            }
        }
    }

    /// Of `localhost`, and the authority that vouches for it.
    static func certificate(
        in directory: TemporaryDirectory
    ) async throws -> (server: NIOSSLContext, roots: NIOSSLTrustRoots) {
        let authority = try await TestAuthority(in: directory.path)
        let issued = try await authority.issue("localhost")
        let configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: try NIOSSLCertificate.fromPEMFile(issued.certificate).map { .certificate($0) },
            privateKey: .privateKey(try NIOSSLPrivateKey(file: issued.key, format: .pem)))
        return (try NIOSSLContext(configuration: configuration), .file(authority.certificate))
    }

    /// Takes the next line, without its end.
    static func line(_ bytes: inout [UInt8]) -> String? {
        guard let end = bytes.firstIndex(of: UInt8(ascii: "\n")) else { return nil }
        var line = bytes[..<end]
        if line.last == UInt8(ascii: "\r") { line.removeLast() }
        defer { bytes.removeFirst(end + 1) }
        return String(decoding: line, as: UTF8.self)
    }

    struct Request: Sendable {
        /// `POST /path HTTP/1.1`, then a header each.
        var head: [String]
        var body: [UInt8]

        func header(_ name: String) -> String? {
            head.first { $0.lowercased().hasPrefix(name.lowercased() + ":") }
                .map { String($0.dropFirst(name.count + 1).drop { $0 == " " }) }
        }
    }

    /// Takes a whole request of HTTP.
    static func request(_ bytes: inout [UInt8]) -> Request? {
        let text = String(decoding: bytes, as: Unicode.ASCII.self)
        guard let end = text.firstRange(of: "\r\n\r\n") else { return nil }
        let head = text[..<end.lowerBound].split(separator: "\r\n").map(String.init)
        var request = Request(head: head, body: [])
        let start = text.unicodeScalars.distance(from: text.startIndex, to: end.upperBound)
        let count = request.header("Content-Length").flatMap { Int($0) } ?? 0
        guard bytes.count >= start + count else { return nil }
        request.body = Array(bytes[start..<start + count])
        bytes.removeFirst(start + count)
        return request
    }
}
