// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import Model

/// What a line of `GET /v1/route-logs` says of a request, besides who answered it.
public struct WebRequestView: Hashable, Codable, Sendable {
    /// Name of the node whose proxy it came to.
    public var node: String
    public var client: String
    public var user: String?
    public var method: String
    public var url: String
    public var status: Int?
    public var milliseconds: Int64
    public var sentBytes: Int64
    public var receivedBytes: Int64
    /// Nil: there was none for it.
    public var route: String?
    /// Why it did not go as it should.
    public var fault: WebRequestFault?
    /// Nil if the route is not traced.
    public var traceId: String?

    public init(_ request: WebRequest, node: String) {
        self.node = node
        client = request.client
        user = request.user
        method = request.method
        url = request.url
        status = request.status
        milliseconds = request.milliseconds
        sentBytes = request.sentBytes
        receivedBytes = request.receivedBytes
        route = request.route?.description
        fault = request.fault
        traceId = request.traceID
    }
}

extension WebRequestView {
    /// Adds what `JSON.encode` gives.
    func append(to json: inout [UInt8]) {
        json.append(UInt8(ascii: "{"))
        func name(_ text: String) {
            if json.last != UInt8(ascii: "{") { json.append(UInt8(ascii: ",")) }
            json.append(contentsOf: "\"\(text)\":".utf8)
        }
        func string(_ key: String, _ value: String?) {
            guard let value else { return }
            name(key)
            JSONWriter.append(quoted: value, to: &json)
        }
        func number(_ key: String, _ value: Int64?) {
            guard let value else { return }
            name(key)
            json.append(contentsOf: "\(value)".utf8)
        }
        string("client", client)
        string("fault", fault?.rawValue)
        string("method", method)
        number("milliseconds", milliseconds)
        string("node", node)
        number("received_bytes", receivedBytes)
        string("route", route)
        number("sent_bytes", sentBytes)
        number("status", status.map(Int64.init))
        string("trace_id", traceId)
        string("url", url)
        string("user", user)
        json.append(UInt8(ascii: "}"))
    }
}
