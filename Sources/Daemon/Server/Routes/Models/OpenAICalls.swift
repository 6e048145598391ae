// SPDX-License-Identifier: Apache-2.0
internal import HTTPAPI
internal import HTTPClient
internal import Model
internal import NIOCore
internal import ServiceLifecycle

/// Requests on their way to models, and their answers on the way back.
final class OpenAICalls: Sendable {
    /// Each has a thread while it lasts.
    static let callsMax = 1_024
    /// Without a byte of the answer; one that is not streamed comes when the model has thought to its end.
    private static let silence = Duration.seconds(600)
    private static let total = Duration.seconds(3600)

    private let client = HTTPClient(transfersMax: callsMax)
    private let pool = CallerPool(of: "requests to models", capacity: callsMax)

    /// Returns with the head of the answer, once `body` is sent. Until then, the caller's `BodyShare` counts it.
    /// - Parameter path: below `/v1/`.
    /// - Throws: `busy`, `runtimeUnavailable`, `timeout`.
    func send(
        _ body: [UInt8], to address: IPv4Address, port: UInt16, path: String, of model: ObjectKey, for caller: Caller
    ) async throws -> OpenAIAnswer {
        let place = try pool.take(for: caller)
        var limits: HTTPLimits = HTTPLimits(connect: .seconds(5), total: Self.total, stall: Self.silence)
        // Hundreds of clients may leave their replies unread.
        limits.bufferBytesMax = 32 << 10
        let request = HTTPRequest(
            method: "POST", url: "http://\(address):\(port)/v1/\(path)",
            // The next request may be another replica's, and one that is to end must not wait for an idle connection.
            headers: ["Content-Type": "application/json", "Connection": "close"], body: .bytes(body),
            limits: limits, followsRedirects: false)
        let client = client
        do {
            let stream: HTTPStream = try await cancelWhenGracefulShutdown { () async throws -> HTTPStream in
                let begun: HTTPStream = try await client.stream(request)
                try await begun.waitUntilSent()
                return begun
            }
            return OpenAIAnswer(
                status: stream.status, contentType: stream.headers["Content-Type"] ?? "application/json",
                body: stream.body, place: place)
        } catch let error as HTTPError {
            switch error.code {
            case .cancelled: throw CancellationError()
            case .timeout:
                throw Problem(
                    .timeout, "model `\(model)` did not respond in time",
                    hint: "request a streamed response, or fewer tokens")
            default:
                throw Problem(
                    .runtimeUnavailable, "the connection to model `\(model)` failed: \(error.message)",
                    hint: "try again, or check the model with `hivemind model status \(model.argument)`")
            }
        }
    }
}

/// An answer of a model, handed on as it comes.
struct OpenAIAnswer: BodySource {
    let status: Int
    let contentType: String
    fileprivate let body: HTTPBody
    fileprivate let place: CallerPool.Slot

    /// Whoever goes away in the middle of a stream wants no more of it: the model is told at once.
    var isEndless: Bool { contentType.hasPrefix("text/event-stream") }
    /// A client that takes nothing would keep a replica busy: it is not waited for without end.
    var resumes: Bool { true }
    var hasOwnLimit: Bool { true }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        do {
            for try await piece in body { try await writer.write(ByteBuffer(bytes: piece)) }
        } catch let error as HTTPError where isEndless && error.code != .cancelled {
            // Clients show an event of this form as the model's error, and a connection that breaks as the node's.
            let details = OpenAIFailure.Details(
                message: "the model's response was interrupted: \(error.message)", type: "server_error", param: nil,
                code: Problem.Code.runtimeUnavailable.rawValue)
            var event = ByteBuffer(string: "\n\ndata: ")
            event.writeBytes(try JSON.encode(OpenAIFailure(error: details)))
            event.writeString("\n\n")
            try await writer.write(event)
            throw error
        }
    }
}
