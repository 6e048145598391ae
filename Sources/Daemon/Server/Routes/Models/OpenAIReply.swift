// SPDX-License-Identifier: Apache-2.0
internal import HTTPAPI
internal import HTTPTypes
internal import Model
internal import NIOCore
internal import Orchestrator

/// `GET /openai/v1/models`, in OpenAI's words.
struct OpenAIModelList: Codable, Sendable {
    var object: String
    var data: [OpenAIModel]

    init(_ models: [ServedModel]) {
        object = "list"
        data = models.map { OpenAIModel($0) }
    }
}

struct OpenAIModel: Codable, Sendable {
    /// For `model` of a request.
    var id: String
    var object: String
    /// Seconds since 1970.
    var created: Int64
    var ownedBy: String

    init(_ model: ServedModel) {
        id = model.key.description
        object = "model"
        created = model.createdAt.milliseconds / 1000
        ownedBy = model.key.namespace
    }
}

/// An error, in OpenAI's words.
struct OpenAIFailure: Codable, Sendable {
    struct Details: Codable, Sendable {
        var message: String
        var type: String
        /// Of the body.
        var param: String?
        var code: String
    }

    var error: Details
}

extension APIReply {
    /// - Parameters:
    ///   - param: the field of the body that is wrong.
    ///   - code: OpenAI's, where programs look for it.
    static func openAI(_ problem: Problem, param: String? = nil, code: String? = nil) -> APIReply {
        let type =
            switch problem.status {
            case 401: "authentication_error"
            case 403: "permission_error"
            case 429: "rate_limit_error"
            case 500...: "server_error"
            default: "invalid_request_error"
            }
        let failure = OpenAIFailure(
            error: OpenAIFailure.Details(
                message: problem.detail + (problem.hint.map { " (\($0))" } ?? ""), type: type, param: param,
                code: code ?? problem.code.rawValue))
        var reply = APIReply(HTTPResponse.Status(code: problem.status))
        reply.headers[.contentType] = "application/json"
        // Texts alone: there is nothing JSON cannot hold.
        if let bytes = try? JSON.encode(failure) { reply.body = .bytes(ByteBuffer(bytes: bytes)) }
        return reply
    }
}
