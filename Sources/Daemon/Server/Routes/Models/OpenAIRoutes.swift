// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Orchestrator

/// All served models at one address, which clients of OpenAI's API can use as it is.
package enum OpenAIRoutes {
    private static let namesMax = 20

    /// Clients of OpenAI's API can read only its own errors.
    package static let errorFormat = RouteTable.ErrorFormat(pathPrefix: "/openai/", body: OpenAIFailure.self) {
        .openAI($0)
    }

    package static func routes(_ backend: NodeBackend) -> [Route] {
        let calls = OpenAICalls()
        return [
            Route(OpenAIAPI.listModels, reads: .local) { request in
                let models = try await ServedModels(backend: backend).servedModels(
                    namespace: try request.namespaceFilter(), name: nil)
                return try .json(OpenAIModelList(models.filter(\.isReady)))
            },
            // The name of one in another namespace has a slash.
            Route(OpenAIAPI.getModel, reads: .local) { request in
                JSONReply(untyped: try await retrieve(request, backend))
            },
            proxy(OpenAIAPI.chatCompletions, backend, calls), proxy(OpenAIAPI.completions, backend, calls),
            proxy(OpenAIAPI.embeddings, backend, calls), proxy(OpenAIAPI.responses, backend, calls),
        ]
    }

    private static func proxy(_ endpoint: Endpoint<RawBody, RawBody>, _ backend: NodeBackend, _ calls: OpenAICalls)
        -> Route
    {
        let path = String(endpoint.description.path.trimmingPrefix("/openai/v1/"))
        return Route(endpoint, endsByItself: true) { request in
            let body = try OpenAIBody(request.body.array)
            guard let model = try await find(body.model, request, backend) else {
                return try await unknown(body.model, request, backend)
            }
            guard model.isReady, let address = model.address else { return try await silent(model, backend) }
            let answer = try await calls.send(
                try body.asking(for: model.called), to: address, port: model.port, path: path, of: model.key,
                for: request.caller)
            var reply = APIReply(HTTPResponse.Status(code: answer.status))
            reply.body = .stream(answer)
            return reply
        }
    }

    /// As the list has it; one that is not listed says why.
    private static func retrieve(_ request: APIRequest, _ backend: NodeBackend) async throws -> APIReply {
        guard let model = try await find(request.name, request, backend) else {
            return try await unknown(request.name, request, backend)
        }
        guard model.isReady else { return try await silent(model, backend) }
        return try .json(OpenAIModel(model))
    }

    /// What a caller may not see is as unknown as what is not there.
    private static func find(_ name: String, _ request: APIRequest, _ backend: NodeBackend) async throws -> ServedModel?
    {
        let key = ServedModel.key(named: name, in: try request.namespaceFilter())
        guard request.isVisible(key.namespace) else { return nil }
        return try await ServedModels(backend: backend).servedModels(namespace: key.namespace, name: key.name).first
    }

    private static func unknown(_ name: String, _ request: APIRequest, _ backend: NodeBackend) async throws -> APIReply
    {
        let models = try await ServedModels(backend: backend).servedModels(
            namespace: try request.namespaceFilter(), name: nil)
        let names = models.filter(\.isReady).map(\.key.description)
        let more = names.count > namesMax ? " and \(names.count - namesMax) more" : ""
        return .openAI(
            Problem(
                .notFound, "no model \(Validation.shown(name))",
                hint: names.isEmpty
                    ? "no model is active" : "active models: \(names.prefix(namesMax).joined(separator: ", "))\(more)"),
            param: "model", code: "model_not_found")
    }

    /// One that nobody can ask now, and why not.
    private static func silent(_ model: ServedModel, _ backend: NodeBackend) async throws -> APIReply {
        let app = try await Apps(backend).app(model.key)
        let reason = ServedModelView(app)?.reason ?? app.reason
        let problem =
            app.status == .stopped
            ? Problem(
                .runtimeUnavailable, "model `\(model.key)` is not active",
                hint: "activate it: hivemind model activate \(model.key.argument)")
            : Problem(
                .runtimeUnavailable, "model `\(model.key)` is not ready" + (reason.map { ": \($0.message)" } ?? ""),
                hint: reason?.hint
                    ?? (app.status == .failed
                        ? "see why: hivemind model status \(model.key.argument)"
                        : "it may still be loading: hivemind model status \(model.key.argument)"))
        return .openAI(problem, param: "model", code: "model_not_ready")
    }
}

/// These endpoints are not in the catalogue of `Model`, because only the daemon knows their types.
extension OpenAIAPI {
    static let listModels = Endpoint<NoBody, OpenAIModelList>(
        .get, "/openai/v1/models", access: .read(.app), group: .models, summary: "List active models")
    static let getModel = Endpoint<NoBody, OpenAIModel>(
        .get, "/openai/v1/models/{name...}", access: .read(.app), group: .models, summary: "Show an active model")
}
