// SPDX-License-Identifier: Apache-2.0

/// An `Endpoint` without its generic parameters, for code that handles all endpoints alike.
public struct EndpointDescription: Sendable {
    public enum Method: String, Sendable {
        case get = "GET"
        case put = "PUT"
        case post = "POST"
        case patch = "PATCH"
        case delete = "DELETE"
    }

    /// The tags of the OpenAPI document, in its order.
    public enum Group: String, Sendable, CaseIterable {
        case apps = "Apps"
        case models = "Models"
        case jobs = "Jobs"
        case sessions = "Sessions"
        case data = "Data"
        case images = "Images"
        case network = "Network"
        case cluster = "Cluster"
        case access = "Access"
        case events = "Events"
        case nodes = "Nodes"
    }

    /// The format of a request body or a reply.
    public enum Content: Sendable {
        case nothing
        case json(any (Decodable & Sendable).Type)
        /// Bytes of this media type.
        case other(String)

        init(_ type: any (Decodable & Sendable).Type, mediaType: String?) {
            precondition((type == RawBody.self) == (mediaType != nil), "only RawBody has a media type, not \(type)")
            self = mediaType.map { .other($0) } ?? (type == NoBody.self ? .nothing : .json(type))
        }
    }

    public let method: Method
    /// A pattern such as `/v1/apps/{name}/logs`. `{name...}` matches the rest of the path, slashes included.
    public let path: String
    public let access: EndpointAccess
    /// Nil leaves the endpoint out of the OpenAPI document.
    public let group: Group?
    public let summary: String
    /// The names of the query parameters. The document adds `namespace` and `consistency` where they apply.
    public let query: [String]
    /// The parameters in `query` that a request must have.
    public let requiredQuery: [String]
    public let body: Content
    public let isBodyOptional: Bool
    public let reply: Content
    /// The HTTP statuses of success.
    public let statuses: [Int]
    /// The OpenAPI `operationId`. Nil derives it from the method and the path.
    public let id: String?

    /// The endpoint that this one is an alias of, or else itself. The audit log records a request as a call of the original.
    public var original: EndpointDescription {
        if case .aliasOf(let other) = access { other.original } else { self }
    }
}
