// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HTTPClient
internal import HopsFiles
internal import HopsModel

/// The two calls of Arrow Flight that describe a server: gRPC, with the messages of Arrow's `Flight.proto`.
public struct ArrowFlight {
    public struct Flight: Encodable {
        /// The path, or else the command.
        public var name: String
        /// Nil if the server does not know the number.
        public var rows: Int64?
        public var bytes: Int64?
        public var endpoints: Int
    }

    public struct Action: Encodable {
        public var name: String
        public var description: String
    }

    private let http: ServiceHTTP

    public init(_ address: ServiceAddress) throws { http = try ServiceHTTP(address) }

    public func flights() throws -> [Flight] {
        try call("ListFlights").map { info in
            let descriptor = try fields(of: info.last { $0.number == 2 }?.bytes ?? [])
            let path = descriptor.filter { $0.number == 3 }.map(\.text).joined(separator: "/")
            func total(_ number: UInt64) -> Int64? {
                let value = Int64(truncatingIfNeeded: info.last { $0.number == number }?.value ?? 0)
                return value < 0 ? nil : value
            }
            return Flight(
                name: descriptor.last { $0.number == 2 }?.text ?? path, rows: total(4), bytes: total(5),
                endpoints: info.count { $0.number == 3 })
        }
    }

    public func actions() throws -> [Action] {
        try call("ListActions").map { type in
            Action(
                name: type.last { $0.number == 1 }?.text ?? "", description: type.last { $0.number == 2 }?.text ?? "")
        }
    }

    private struct Field {
        var number: UInt64
        var value: UInt64 = 0
        var bytes: ArraySlice<UInt8> = []

        var text: String { String(decoding: bytes, as: UTF8.self) }
    }

    /// Sends an empty message, and returns the fields of each message of the reply.
    private func call(_ method: String) throws -> [[Field]] {
        var request = try http.request("POST", "/arrow.flight.protocol.FlightService/\(method)")
        request.url = "http" + request.url.dropFirst("grpc".count)
        (request.isGRPC, request.body) = (true, .bytes([0, 0, 0, 0, 0]))
        (request.headers["Content-Type"], request.headers["TE"]) = ("application/grpc", "trailers")
        let response = try http.send(request)
        try http.check(response)
        guard let status = response.headers["grpc-status"] else { throw http.unexpected("a reply that is not gRPC") }
        guard status == "0" else {
            let codes: [String: HopsError.Code] = ["7": .denied, "14": .unreachable, "16": .unauthenticated]
            let reason = response.headers["grpc-message"] ?? ""
            let text = status == "12" ? "it does not offer this call" : reason.percentDecoded
            throw HopsError(
                codes[status] ?? .failed,
                "\(http.address.subject) rejected \(method) (gRPC \(status)): \(http.address.redacted(text).prefix(300))",
                hint: status == "7" || status == "16" ? "set \(http.address.kind.variablePrefix)_TOKEN" : nil)
        }
        var (rest, messages) = (response.body[...], [[Field]]())
        while !rest.isEmpty {
            let head = try take(5, from: &rest)
            guard head.first == 0 else { throw http.unexpected("a compressed message") }
            messages.append(try fields(of: take(head.reduce(0) { $0 << 8 | UInt64($1) }, from: &rest)))
        }
        return messages
    }

    private func fields(of message: ArraySlice<UInt8>) throws -> [Field] {
        var (rest, fields) = (message, [Field]())
        while !rest.isEmpty {
            let tag = try varint(from: &rest)
            var field = Field(number: tag >> 3)
            switch tag & 7 {
            case 0: field.value = try varint(from: &rest)
            case 1, 5: _ = try take(tag & 7 == 1 ? 8 : 4, from: &rest)
            case 2: field.bytes = try take(varint(from: &rest), from: &rest)
            default: throw http.unexpected()
            }
            fields.append(field)
        }
        return fields
    }

    private func varint(from rest: inout ArraySlice<UInt8>) throws -> UInt64 {
        let length = rest.prefix(9).prefix { $0 >= 128 }.count + 1
        return try take(UInt64(length), from: &rest).reversed().reduce(0) { $0 << 7 | UInt64($1 & 127) }
    }

    private func take(_ count: UInt64, from rest: inout ArraySlice<UInt8>) throws -> ArraySlice<UInt8> {
        guard count <= rest.count else { throw http.unexpected() }
        defer { rest = rest.dropFirst(Int(count)) }
        return rest.prefix(Int(count))
    }
}
