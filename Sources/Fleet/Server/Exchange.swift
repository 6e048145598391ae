// SPDX-License-Identifier: Apache-2.0
internal import FleetProtocol
internal import FoundationEssentials
internal import HTTPTypes
internal import HummingbirdCore
internal import Model
internal import NIOCore
internal import Synchronization

/// One request, as the routes see it.
final class Exchange {
    /// The memory for the bodies of all requests.
    private static let bufferedBytesMax = 48 << 20
    private static let bufferedBytes = Atomic(0)

    let request: Request
    let channel: any Channel
    private(set) var hasUnreadBody: Bool
    private var ownBytes = 0

    init(_ request: Request, channel: any Channel) {
        (self.request, self.channel) = (request, channel)
        hasUnreadBody = (request.headers[.contentLength] ?? "0") != "0" || request.headers[.transferEncoding] != nil
    }

    deinit { Self.bufferedBytes.subtract(ownBytes, ordering: .relaxed) }

    func path() throws -> [String] {
        try request.uri.path.split(separator: "/").map {
            guard let part = percentDecoded($0) else { throw Problem(.badRequest, "the path has an invalid escape") }
            return part
        }
    }

    var token: TokenHash? {
        guard let words = request.headers[.authorization]?.split(separator: " "), words.count == 2,
            words[0].lowercased() == "bearer"
        else { return nil }
        return TokenHash(of: words[1])
    }

    func waitSeconds() throws -> Int {
        guard let text = request.uri.queryParameters["wait"] else { return 0 }
        guard let seconds = Int(text), seconds >= 0 else {
            throw Problem(.badRequest, "`wait` must be a whole number of seconds")
        }
        return min(seconds, FleetLimits.waitSecondsMax)
    }

    func body(bytesMax: Int) async throws -> Data {
        var tooLarge: Problem { Problem(.payloadTooLarge, "the request body is larger than \(bytesMax) bytes") }
        if let declared = request.headers[.contentLength], Int(declared) ?? .max > bytesMax { throw tooLarge }
        var data = Data()
        for try await part in request.body {
            guard data.count + part.readableBytes <= bytesMax else { throw tooLarge }
            ownBytes += part.readableBytes
            let total = Self.bufferedBytes.add(part.readableBytes, ordering: .relaxed).newValue
            // Small bodies always pass, so large statuses cannot keep heartbeats out.
            guard total <= Self.bufferedBytesMax || ownBytes <= FleetLimits.smallBodyBytesMax else {
                throw Problem(.busy, "the hub is receiving too much data", hint: "try again in a few seconds")
            }
            part.withUnsafeReadableBytes { data.append(contentsOf: $0) }
        }
        hasUnreadBody = false
        return data
    }

    func decoded<Value: Decodable>(_ type: Value.Type, bytesMax: Int = FleetLimits.smallBodyBytesMax) async throws
        -> Value
    {
        let data = try await body(bytesMax: bytesMax)
        // A rollout lists up to 10,000 clusters.
        try Self.requireSimple(data, valuesMax: type == FleetRolloutRequest.self ? 20_000 : 2000)
        return try decodeBody(type, data)
    }

    /// Decoding free-form JSON costs time for each value and level: 1 KiB of brackets would take seconds.
    private static func requireSimple(_ json: Data, valuesMax: Int) throws {
        var (depth, values, isInString) = (0, 0, false)
        // JSONDecoder also accepts UTF-16, which has zero bytes and which this loop cannot follow.
        guard !json.prefix(4).contains(0) else { throw Problem(.badRequest, "the body is not UTF-8") }
        let bytes = [UInt8](json)
        var index = 0
        while index < bytes.count {
            let byte = bytes[index]
            index += byte == UInt8(ascii: "\\") ? 2 : 1
            if byte == UInt8(ascii: "\"") { isInString.toggle() }
            if isInString { continue }
            switch Unicode.Scalar(byte) {
            case "[", "{": (depth, values) = (depth + 1, values + 1)
            case "]", "}": depth -= 1
            case ",": values += 1
            default: break
            }
            guard depth <= 32, values <= valuesMax else {
                throw Problem(.badRequest, "the body has more than 32 levels or \(valuesMax) values")
            }
        }
    }
}

struct Reply {
    var status: HTTPResponse.Status
    var headers: HTTPFields = [:]
    var body = ByteBuffer()

    static var noContent: Reply { Reply(status: .noContent) }

    static func json(_ value: some Encodable, status: HTTPResponse.Status = .ok) throws -> Reply {
        Reply(
            status: status, headers: [.contentType: "application/json"],
            body: ByteBuffer(bytes: try JSON.encodeExact(value)))
    }

    static func problem(_ problem: Problem) throws -> Reply {
        var reply = try json(problem, status: HTTPResponse.Status(code: problem.status))
        reply.headers[.contentType] = "application/problem+json"
        if problem.code == .unauthenticated { reply.headers[.wwwAuthenticate] = "Bearer" }
        return reply
    }
}
