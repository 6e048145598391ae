// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FoundationEssentials
internal import Model
internal import Parse

struct ModelServeCall: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "call", abstract: "Send a prompt to a model and stream the response.",
        discussion: """
            Uses the same API as other clients: POST /openai/v1/chat/completions on the
            node, or the embeddings endpoint with --embed.

            Examples:
              hivemind model call chat "Why is the sky blue?"
              git diff | hivemind model call chat - --system "Write a commit message."
              hivemind model call minilm "A man is eating food." --embed
            """)

    @Argument(help: "Name of the model.") var name: String
    @Argument(help: "Prompt to send, or - for standard input.") var text: String
    @Option("System prompt.", valueName: "text") var system: String?
    @Flag(help: "Print the embedding vector of the text. Requires an embedding model.") var embed = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    struct Request: Codable, Sendable {
        struct Message: Codable, Sendable {
            var role: String
            var content: String
        }
        var model: String
        var messages: [Message]
        var stream: Bool
    }

    func run() async throws {
        let terminal = Terminal.current
        let (client, output) = try global.connect(scope)
        var question = text
        if text == "-" { question = try TextFile.text(try terminal.readFile(.standardInput), name: "standard input") }
        guard !embed || system == nil else {
            throw CLIError.usage(
                "cannot use --embed with --system, which is for chat models", hint: "use only one of them")
        }
        if embed { return try await showVector(of: question, client, output) }
        let isWhole = output.format.isForPrograms
        let messages =
            (system.map { [Request.Message(role: "system", content: $0)] } ?? []) + [
                Request.Message(role: "user", content: question)
            ]
        let body = try JSON.encode(Request(model: name, messages: messages, stream: !isWhole))
        let request = Self.request(OpenAIAPI.chatCompletions, body, client)
        if isWhole {
            let reply = try await client.transport.send(request)
            guard reply.isSuccess else { throw ModelServeAnswer.error(reply.body, status: reply.status) }
            return try output.show(json: reply.body, names: [name]) { _ in "" }
        }
        try await terminal.wait(interrupted: "the response was interrupted") {
            var answer = ModelServeAnswer(isSafe: terminal.isOutputTTY)
            // Also before an error.
            defer { if answer.isLineOpen { terminal.write([UInt8(ascii: "\n")]) } }
            do {
                for try await line in client.transport.lines(request) {
                    let piece = try answer.take(line)
                    if !piece.isEmpty { terminal.write(Array(piece.utf8)) }
                }
            } catch let refused as RefusedReply {
                throw ModelServeAnswer.error(refused.reply.body, status: refused.reply.status)
            }
        }
    }

    private static func request(_ endpoint: Endpoint<RawBody, RawBody>, _ body: some Sequence<UInt8>, _ client: Client)
        -> APIRequest
    {
        var request = client.request(endpoint.description, body: .bytes(Array(body)), timeout: nil)
        request.silence = .seconds(600)
        return request
    }

    private func showVector(of text: String, _ client: Client, _ output: Output) async throws {
        struct Question: Codable {
            var model: String
            var input: String
        }
        struct Vectors: Decodable {
            struct Vector: Decodable { var embedding: [Double] }
            var data: [Vector]
        }
        let body = try JSON.encode(Question(model: name, input: text))
        let reply = try await client.transport.send(Self.request(OpenAIAPI.embeddings, body, client))
        guard reply.isSuccess else { throw ModelServeAnswer.error(reply.body, status: reply.status, isTalk: false) }
        guard let vector = try? JSON.decode(Vectors.self, from: Data(reply.body)).data.first?.embedding else {
            throw CLIError(
                .general, "model `\(name)` did not return an embedding vector",
                hint: "add -o json to see the response; for a chat model, remove --embed")
        }
        try output.report(reply, name: name, "[\(vector.map { "\($0)" }.joined(separator: ", "))]")
    }
}

/// The texts in a stream of OpenAI's events.
struct ModelServeAnswer: Sendable {
    private struct Chunk: Decodable {
        struct Choice: Decodable {
            struct Part: Decodable { var content: String? }
            var delta: Part?
            /// Of a server that does not stream.
            var message: Part?
        }
        var choices: [Choice]?
        var error: Failure?
    }
    private struct Failure: Decodable { var message: String? }
    private struct Refusal: Decodable { var error: Failure? }

    /// Nothing in it moves the cursor or sets colours.
    let isSafe: Bool
    /// The last line that was handed out has no end.
    private(set) var isLineOpen = false

    init(isSafe: Bool) { self.isSafe = isSafe }

    mutating func take(_ line: [UInt8]) throws -> String {
        var text = String(utf8: line)
        if text.hasPrefix("data:") { text = String(text.dropFirst(5).drop { $0 == " " }) }
        // Comments, names of events, and the end.
        guard text.hasPrefix("{") else { return "" }
        let chunk: Chunk
        do { chunk = try JSON.decode(Chunk.self, from: Data(text.utf8)) } catch {
            throw CLIError(
                .general, "cannot parse the model's response: \(error)",
                hint: "run `hivemind model status` to check the model")
        }
        if let failure = chunk.error { throw CLIError(.general, failure.message ?? "the model returned an error") }
        let piece = (chunk.choices ?? []).compactMap { $0.delta?.content ?? $0.message?.content }.joined()
        if let last = piece.last { isLineOpen = last != "\n" }
        guard isSafe else { return piece }
        return piece.parts(between: "\n").map { String($0).printable }
            .joined(separator: "\n")
    }

    /// A refusal in OpenAI's words.
    /// - Parameter isTalk: no vector was asked for.
    static func error(_ body: [UInt8], status: Int, isTalk: Bool = true) -> CLIError {
        let message = (try? JSON.decode(Refusal.self, from: Data(body)))?.error?.message
        let mayEmbed: Bool = isTalk && isMute(body, status: status)
        return CLIError(
            Client.exitStatus(code: nil, status: status),
            message ?? "the model responded with status \(status)",
            hint:
                "run `hivemind model status` to check the "
                + "model\(mayEmbed ? "; for an embedding model, add --embed" : "")"
        )
    }

    /// Whether the runtime says that it does not talk. Each has its own words for that, or lacks the path.
    private static func isMute(_ body: [UInt8], status: Int) -> Bool {
        let text: String = String(utf8: body).lowercased()
        // These are the node's: no runtime was asked.
        guard !text.contains("model_not_found"), !text.contains("model_not_ready") else { return false }
        if status == 404 || status == 405 || status == 501 { return true }
        guard status == 400 || status == 422 || status == 500 else { return false }
        let signs: [String] = ["embedding", "not support", "logits"]
        return signs.contains { (sign: String) -> Bool in text.contains(sign) }
    }
}
