// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// `/graphql`: read-only queries and subscriptions over models, jobs, runtime status and the hub cache.
package enum GraphQLRoutes {
    private static let get: Endpoint<NoBody, RawBody> = Endpoint(
        .get, "/graphql", access: .read(.app), group: .models, summary: "Run a GraphQL query from the URL",
        query: ["query", "variables", "operationName"], requiredQuery: ["query"], replyType: "application/json")
    private static let post: Endpoint<RawBody, RawBody> = Endpoint(
        .post, "/graphql", access: .read(.app), group: .models, summary: "Run a GraphQL query",
        bodyType: "application/json", replyType: "application/json")

    private static let strictType: String = "application/graphql-response+json"

    package static func routes() -> [Route] {
        [
            Route(get) { request in try await reply(to: request) { try GraphQLRequest(queryOf: request) } },
            Route(post) { request in try await reply(to: request) { try GraphQLRequest(bodyOf: request) } },
        ]
    }

    private static func reply(to request: APIRequest, read: () throws -> GraphQLRequest) async throws -> APIReply {
        let schema: Schema = try ModelSchema.schema.get()
        let accepted: [Substring] = request.headers[.accept]?.split { ",; ".contains($0) } ?? []
        let isStrict: Bool = accepted.contains { $0 == strictType }
        let acceptsEvents: Bool = accepted.contains { $0 == Subscription.mediaType }
        let type: String = isStrict ? strictType : "application/json"
        // Clients of "GraphQL over SSE" also send queries, and read every result as an event.
        func single(_ response: String) -> APIReply {
            guard acceptsEvents, !isStrict, !accepted.contains("application/json") else {
                return .text(response, type: type)
            }
            return .text(Subscription.next(response) + Subscription.complete, type: Subscription.mediaType)
        }
        let failure: GraphQLError, status: Int
        do {
            let plan: PlannedOperation = try Planner.plan(try read(), in: schema)
            guard plan.rootType == Schema.subscription else {
                return single(try await ModelSchema.response(to: plan, for: request))
            }
            guard acceptsEvents else {
                throw GraphQLError(
                    "a subscription is sent as server-sent events", at: plan.fields.first?.location,
                    hint: "add the header `Accept: \(Subscription.mediaType)`")
            }
            var reply: APIReply = APIReply(.ok)
            reply.body = .stream(Subscription(plan: plan, request: request))
            return reply
        } catch let error as GraphQLError {
            // "GraphQL over HTTP" allows an error status for an invalid query only with the newer media type.
            (failure, status) = (error, isStrict ? 400 : 200)
        } catch let problem as Problem {
            (failure, status) = (GraphQLError(problem), problem.status)
        }
        var reply: APIReply = status == 200 ? single(failure.response) : .text(failure.response, type: type)
        reply.status = HTTPResponse.Status(code: status)
        return reply
    }
}
