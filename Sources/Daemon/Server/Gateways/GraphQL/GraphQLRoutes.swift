// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
package import HTTPAPI
internal import HTTPTypes
internal import Model

/// `/graphql`: read-only queries over models, jobs, runtime status and the hub cache.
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
        let isStrict: Bool =
            request.headers[.accept]?.split { ",; ".contains($0) }.contains { $0 == strictType } == true
        let type: String = isStrict ? strictType : "application/json"
        let failure: GraphQLError, status: Int
        do {
            let fields: [PlannedField] = try Planner.plan(try read(), in: schema)
            var source: ModelSchema = ModelSchema(request)
            var roots: [String: Result<JSONValue, GraphQLError>] = [:]
            for field in fields where !field.isIntrospection {
                do { roots[field.key] = .success(try await source.resolve(field)) } catch let problem as Problem {
                    roots[field.key] = .failure(GraphQLError(problem))
                }
            }
            return .text(try Executor.response(fields, roots: roots, in: schema), type: type)
        } catch let error as GraphQLError {
            // "GraphQL over HTTP" allows an error status for an invalid query only with the newer media type.
            (failure, status) = (error, isStrict ? 400 : 200)
        } catch let problem as Problem {
            (failure, status) = (GraphQLError(problem), problem.status)
        }
        var reply: APIReply = .text(JSONValue.object(["errors": .array([failure.json])]).jsonText, type: type)
        reply.status = HTTPResponse.Status(code: status)
        return reply
    }
}
