// SPDX-License-Identifier: Apache-2.0

/// One endpoint of the API, with the types of its request body and its reply.
///
/// The server's route, the client's call and the OpenAPI document all read this one description. Each noun has an enum of
/// endpoints in this folder, such as `QuotaAPI`. An endpoint whose types only the daemon knows is declared beside its route.
public struct Endpoint<Body: Decodable & Sendable, Reply: Decodable & Sendable>: Sendable {
    public let description: EndpointDescription

    /// The parameters are the properties of `EndpointDescription`.
    /// - Parameters:
    ///   - bodyType: the media type, required if `Body` is `RawBody`.
    ///   - replyType: the media type, required if `Reply` is `RawBody`.
    public init(
        _ method: EndpointDescription.Method, _ path: String, access: EndpointAccess,
        group: EndpointDescription.Group?, summary: String, query: [String] = [], requiredQuery: [String] = [],
        bodyType: String? = nil, isBodyOptional: Bool = false, replyType: String? = nil, statuses: [Int] = [200],
        id: String? = nil
    ) {
        description = EndpointDescription(
            method: method, path: path, access: access, group: group, summary: summary, query: query,
            requiredQuery: requiredQuery, body: .init(Body.self, mediaType: bodyType), isBodyOptional: isBodyOptional,
            reply: .init(Reply.self, mediaType: replyType), statuses: statuses, id: id)
    }
}

/// The `Body` or `Reply` of an endpoint that has none.
public struct NoBody: Decodable, Sendable {}

/// The `Body` or `Reply` of an endpoint that has a media type but no Swift type, such as a stream or an archive.
public struct RawBody: Decodable, Sendable {}
