// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import CUnpack
internal import ContainerRuntime
internal import DaemonSupport
internal import FoundationEssentials
internal import HTTPClient
package import Model
internal import NIOCore
internal import NIOPosix
internal import NIOSSL

/// What of a target is sealed in the state.
package struct LogTargetSettings: Codable, Sendable {
    package var url: Secret
    /// `Name: value`
    package var headers: [Secret]

    package init(url: Secret, headers: [Secret]) {
        self.url = url
        self.headers = headers
    }
}

/// Sends lines to one target. One caller at a time.
actor LogTargetClient {
    /// For one batch, from the first byte to the last word about it.
    static let limit = Duration.seconds(30)

    /// The target takes nothing now, and may later.
    struct Away: Error, Hashable {
        var why: String
        /// As long as it wants to be left alone.
        var pause: Duration?
    }

    /// Lines that it will never take.
    struct Refusal: Hashable, Sendable {
        var lines: Int
        var why: String
    }

    private let address: LogTargetAddress
    private let headers: HTTPHeaders
    private let http: HTTPClient
    private let roots: NIOSSLTrustRoots?
    private let limit: Duration
    private var connection: OutgoingConnection?

    /// - Parameter roots: authorities to believe; nil for the system's. Only syslog takes others.
    init(
        _ settings: LogTargetSettings, http: HTTPClient, roots: NIOSSLTrustRoots? = nil, limit: Duration = limit
    ) throws(Problem) {
        address = try LogTargetAddress(settings.url)
        var headers: HTTPHeaders = ["Content-Type": "application/json"]
        for header in settings.headers.compactMap(LogTargetRequest.header) { headers[header.name] = header.value }
        self.headers = headers
        self.http = http
        self.roots = roots
        self.limit = limit
    }

    /// - Returns: nil when the target has all of them.
    /// - Throws: `Away`, `CancellationError`.
    func send(_ batch: LogBatch) async throws -> Refusal? {
        do {
            if !batch.spans.isEmpty {
                return try await post(
                    HTTPLogFormat.otlp(spans: batch.spans, of: batch.node), batch.count, address.tracesURL)
            }
            switch address.kind {
            case .syslog, .syslogTLS: try await stream(SyslogFormat.frames(batch))
            case .syslogUDP: try await scatter(batch)
            case .loki, .lokiTLS: return try await post(HTTPLogFormat.loki(batch), batch.count, address.url)
            case .otlp, .otlpTLS: return try await post(HTTPLogFormat.otlp(batch), batch.count, address.url)
            }
            return nil
        } catch let error as Away { throw error } catch {
            try Task.checkCancellation()
            throw Away(why: OutgoingConnection.why(error))
        }
    }

    // MARK: Syslog

    /// Nobody answers to syslog: that the other machine has every byte is all there is to know.
    private func stream(_ bytes: [UInt8]) async throws {
        let open = try await connected()
        do {
            try await open.within(limit) {
                try await open.write(bytes)
                try await open.delivered()
            }
        } catch {
            connection = nil
            throw error
        }
    }

    private func connected() async throws -> OutgoingConnection {
        if let connection, connection.isOpen { return connection }
        let fresh = try await OutgoingConnection.open(
            host: address.host, port: address.port, within: min(limit, .seconds(10)))
        if address.kind == .syslogTLS {
            let roots = roots
            try await fresh.within(min(limit, .seconds(10))) { try await fresh.secure(roots: roots) }
        }
        connection = fresh
        return fresh
    }

    private func scatter(_ batch: LogBatch) async throws {
        // Looking a name up blocks.
        let (host, port) = (address.host, address.port)
        let found = await Thread.value { Result { try SocketAddress.makeAddressResolvingHost(host, port: port) } }
        guard case .success(let there) = found else { throw Away(why: "cannot resolve `\(host)`") }
        let channel = try await DatagramBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connect(to: there).get()
        defer { channel.close(promise: nil) }
        for part in batch.parts {
            for line in part.lines {
                try Task.checkCancellation()
                let most = SyslogFormat.datagramBytesMax - 512
                let message = SyslogFormat.message(line, of: part.source, textBytesMax: most)
                try await channel.writeAndFlush(channel.allocator.buffer(bytes: message)).get()
            }
        }
    }

    // MARK: HTTP

    private func post(_ json: [UInt8], _ count: Int, _ url: Secret?) async throws -> Refusal? {
        guard let url else { return nil }
        var headers = headers
        var body = json
        let packed = [UInt8](unsafeUninitializedCapacity: json.count) { room, count in
            json.withUnsafeBufferPointer { all in
                count = hm_gzip(all.baseAddress, all.count, room.baseAddress, room.count, 1)
            }
        }
        if !packed.isEmpty {
            headers["Content-Encoding"] = "gzip"
            body = packed
        }
        var request = HTTPRequest(
            method: "POST", url: url.text, headers: headers, body: .bytes(body),
            limits: HTTPLimits(total: limit, bodyBytesMax: 64 << 10))
        request.followsRedirects = false
        let response: HTTPResponse
        do throws(HTTPError) { response = try await http.send(request) } catch {
            try Task.checkCancellation()
            throw Away(why: why(error))
        }
        return try Self.judge(response, isOTLP: address.kind == .otlp || address.kind == .otlpTLS, count)
    }

    /// What an answer means for the lines.
    ///
    /// Whoever sends the same again after 400, 413 or 422 gets the same answer. OTLP has that of 500 and 501, too. What is wrong with a
    /// token or a path can be mended: the lines wait for it.
    /// - Throws: `Away`.
    static func judge(_ response: HTTPResponse, isOTLP: Bool, _ count: Int) throws(Away) -> Refusal? {
        if response.isSuccess {
            guard isOTLP, let answer = try? JSON.decode(PartialSuccess.self, from: Data(response.body)).partialSuccess,
                let rejected = answer.rejectedLogRecords ?? answer.rejectedSpans, rejected.value > 0
            else { return nil }
            return Refusal(lines: Int(clamping: rejected.value), why: answer.errorMessage ?? "no reason given")
        }
        let words = String(utf8: response.body.prefix(1_000)).unicodeScalars
            .map { $0.value < 32 || $0.value == 127 ? " " : $0 }.prefix(300)
        let text = String(String.UnicodeScalarView(words)).split(separator: " ").joined(separator: " ")
        let why = "the target responded with status \(response.status)\(text.isEmpty ? "" : ": \(text)")"
        if [400, 413, 422].contains(response.status) || isOTLP && [500, 501].contains(response.status) {
            return Refusal(lines: count, why: why)
        }
        let seconds = response.headers["Retry-After"].flatMap { RetryAfter.seconds($0, now: Clock.now()) }
        throw Away(why: why, pause: seconds.map { .seconds(min(max(0, $0), 300)) })
    }

    private struct PartialSuccess: Decodable {
        /// A number of 64 bits, which JSON of protocol buffers has as a string, and some as a number.
        struct Count: Decodable {
            var value: Int64

            init(from decoder: any Decoder) throws {
                let container = try decoder.singleValueContainer()
                value = try (try? container.decode(String.self)).flatMap { Int64($0) } ?? container.decode(Int64.self)
            }
        }

        struct Answer: Decodable {
            var rejectedLogRecords: Count?
            var rejectedSpans: Count?
            var errorMessage: String?
        }

        var partialSuccess: Answer?
    }

    /// Not in the words of the client, which may have the address in them, and that a password.
    private func why(_ error: HTTPError) -> String {
        switch error.code {
        case .timeout: "`\(address.host)` did not respond in time"
        case .tls:
            "cannot connect securely to `\(address.host)`: its certificate must be valid for that name and signed by "
                + "a CA that this node trusts"
        case .couldNotConnect: "cannot reach `\(address.host)` on port \(address.port)"
        case .libraryMissing: error.message
        default: "the connection to `\(address.host)` was lost"
        }
    }
}
