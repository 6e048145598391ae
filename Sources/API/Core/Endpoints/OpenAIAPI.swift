// SPDX-License-Identifier: Apache-2.0

/// The endpoints for OpenAI-compatible inference.
public enum OpenAIAPI {
    // Inference does not change a model, so it requires only read access.
    /// `model` is `NAME` or `NAMESPACE/NAME`. Errors have OpenAI's format, such as 404 `model_not_found` and 503
    /// `model_not_ready`.
    public static let chatCompletions = Endpoint<RawBody, RawBody>(
        .post, "/openai/v1/chat/completions", access: .read(.app), group: .models,
        summary: "Create a chat completion", bodyType: "application/json", replyType: "application/json")
    public static let completions = Endpoint<RawBody, RawBody>(
        .post, "/openai/v1/completions", access: .read(.app), group: .models, summary: "Create a text completion",
        bodyType: "application/json", replyType: "application/json")
    public static let responses = Endpoint<RawBody, RawBody>(
        .post, "/openai/v1/responses", access: .read(.app), group: .models, summary: "Create a model response",
        bodyType: "application/json", replyType: "application/json")
    public static let embeddings = Endpoint<RawBody, RawBody>(
        .post, "/openai/v1/embeddings", access: .read(.app), group: .models,
        summary: "Create embeddings", bodyType: "application/json", replyType: "application/json")
}
