// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HTTPAPI
internal import Model

/// The schema of `/graphql`. Each top-level field calls a route as the caller, so roles and namespaces apply.
struct ModelSchema {
    static let schema: Result<Schema, any Error> = Result { try Schema(definitions) }

    private static let definitions: String = """
        type Query {
          "The served models, in all namespaces that you may read unless you name one."
          models(namespace: String): [Model!]
          "One served model, or null."
          model(id: ID!, namespace: String): Model
          "Jobs and model installations, the newest first."
          jobs(limit: Int = 100, status: String, type: String, modelId: String, namespace: String): [Job!]
          "One job or installation, or null."
          job(id: ID!, namespace: String): Job
          "The readiness of the served models."
          runtimeStatus(namespace: String): RuntimeStatus
          "The installed model weights."
          weights(namespace: String): [Weights!]
          "The models in the cache of hub responses, the most downloaded first. No hub is contacted."
          hfModels(query: String, limit: Int = 20, compatibleOnly: Boolean = false): [HubModel!]
          "The size and age of the cache of hub responses."
          hfCache: HubCache
          "Curated lists of models."
          hfCollections: [HubCollection!]
        }
        type Model {
          id: ID! name: String! displayName: String! namespace: String! hfModelId: String runtime: String! version: Int!
          "For example inactive, loading, canary or running." state: String!
          replicas: Replicas!
          "The URL of its OpenAI API inside the cluster." address: String
          reason: Reason image: String!
          "The volume that holds its weights." weights: String
          file: String context: Int
        }
        type Replicas { desired: Int! running: Int! ready: Int! }
        type Reason { code: String! message: String! hint: String }
        type Job {
          id: ID! name: String! namespace: String!
          "weight_install or job." type: String!
          "pending, running, completed, failed or cancelled." status: String!
          stage: String!
          "In per cent." progress: Int
          message: String! error: String exitCode: Int payload: JobPayload result: JobResult
          createdAt: DateTime! updatedAt: DateTime! startedAt: DateTime endedAt: DateTime
        }
        type JobPayload { hfModelId: String! revision: String! target: String! }
        type JobResult { name: String! sizeBytes: BigInt! }
        type RuntimeStatus {
          "The first model that is not inactive." inferenceService: InferenceService
          deployments: [Deployment!]! updatedAt: DateTime!
        }
        type InferenceService { name: String! url: String "True or False." ready: String! conditions: [Condition!]! }
        type Condition { type: String! status: String! reason: String message: String }
        type Deployment { name: String! replicas: Int! readyReplicas: Int! availableReplicas: Int! }
        type Weights {
          name: String! namespace: String!
          "The model's ID on the hub." model: String!
          revision: String! commit: String! sizeBytes: BigInt! fileCount: Int! volumes: [WeightsVolume!]!
          createdAt: DateTime! lastUsedAt: DateTime
        }
        type WeightsVolume {
          volume: String! node: String!
          "waiting, fetching, copying, ready or failed." phase: String!
          reason: Reason usedBy: [String!]! receivedBytes: BigInt
        }
        type HubModel {
          id: ID! task: String library: String tags: [String!] downloads: BigInt likes: BigInt isGated: Boolean
          "The built-in runtimes that can serve it." runtimes: [String!]
        }
        type HubCache { count: Int! refreshedAt: DateTime }
        type HubCollection { name: String! title: String! description: String! models: [HubModel!]! }
        "A time in RFC 3339 format." scalar DateTime
        "A 64-bit integer, as a JSON number." scalar BigInt
        """

    private let request: APIRequest
    /// By target. Aliases of one field share a call.
    private var replies: [String: JSONValue] = [:]

    init(_ request: APIRequest) { self.request = request }

    /// Reads the data and returns the response as JSON.
    /// - Throws: `GraphQLError` if the response is too large.
    static func response(to plan: PlannedOperation, for request: APIRequest) async throws -> String {
        var source: ModelSchema = ModelSchema(request)
        var roots: [String: Result<JSONValue, GraphQLError>] = [:]
        for field in plan.fields where !field.isIntrospection {
            do { roots[field.key] = .success(try await source.resolve(field)) } catch let problem as Problem {
                roots[field.key] = .failure(GraphQLError(problem))
            }
        }
        return try Executor.response(plan, roots: roots, in: try schema.get())
    }

    /// - Throws: the `Problem` of the route.
    private mutating func resolve(_ field: PlannedField) async throws -> JSONValue {
        var query: [String: String] = field.arguments.filter { $0.value != .null }.mapValues(\.plainText)
        query["namespace"] = query["namespace"] ?? request.query["namespace"]
        if let limit = field.arguments["limit"] {
            let count: Int = limit.integer.map { Int($0) } ?? QueryLimits.itemsMax
            guard (1...QueryLimits.itemsMax).contains(count) else {
                throw Problem(.badRequest, "`limit` must be between 1 and \(QueryLimits.itemsMax)")
            }
            query["limit"] = String(count)
        }
        let id: String = query.removeValue(forKey: "id") ?? ""
        switch field.name {
        case "models": return try await get("/models", query)
        case "model":
            query["namespace"] = query["namespace"] ?? ObjectKey.defaultNamespace
            return try await get("/models", query).elements.first { $0["id"]?.text == id } ?? .null
        case "jobs":
            let list: JSONValue = try await get("/jobs", query)
            return .array(zip(list["items"]?.elements ?? [], list["jobs"]?.elements ?? []).map { Self.merged($0, $1) })
        case "job":
            guard !id.isEmpty else { return .null }
            do { return try await get("/jobs/\(percentEncoded(id))", query) } catch let problem as Problem
                where problem.code == .notFound
            { return .null }
        case "runtimeStatus": return try await get("/models/status", query)
        case "weights": return try await get("/v1/weights", query)["items"] ?? .null
        case "hfModels":
            query["q"] = query.removeValue(forKey: "query")
            query["compatible_only"] = query.removeValue(forKey: "compatibleOnly")
            return Self.identified(try await get("/v1/hub/cache", query)["items"])
        case "hfCache": return try await get("/v1/hub/cache", query)
        case "hfCollections":
            let all: [JSONValue] = try await get("/v1/hub/collections", query)["items"]?.elements ?? []
            return .array(all.map { Self.merged($0, ["models": Self.identified($0["models"])]) })
        default: throw Problem(.internal, "the field `\(field.name)` has no resolver")
        }
    }

    private mutating func get(_ path: String, _ query: [String: String]) async throws -> JSONValue {
        let pairs: [String] = query.map { "\($0.key)=\(percentEncoded($0.value))" }.sorted()
        let target: String = "\(path)?\(pairs.joined(separator: "&"))"
        if let known = replies[target] { return known }
        let reply: LocalReply = await request.api.call(LocalCall("GET", target), as: request.caller)
        try reply.check()
        guard let value = JSONValue(parsing: String(decoding: reply.body, as: UTF8.self)) else {
            throw Problem(.payloadTooLarge, "the response of \(path) is too large", hint: "use `limit` or `namespace`")
        }
        replies[target] = value
        return value
    }

    /// Gives hub models the field `id`, by which GraphQL clients cache objects.
    private static func identified(_ models: JSONValue?) -> JSONValue {
        .array((models?.elements ?? []).map { merged($0, ["id": $0["model"] ?? .null]) })
    }

    private static func merged(_ first: JSONValue, _ second: JSONValue) -> JSONValue {
        guard case .object(let old) = first, case .object(let new) = second else { return first }
        return .object(old.merging(new) { $1 })
    }
}
