// SPDX-License-Identifier: Apache-2.0
internal import HTTPAPI
internal import NIOCore

/// Sends the result of an operation, and then each result that differs from the previous one. The format is the
/// "distinct connections mode" of GraphQL over Server-Sent Events.
struct Subscription: BodySource {
    static let mediaType: String = "text/event-stream"
    static let complete: String = "event: complete\ndata:\n\n"
    static func next(_ response: String) -> String { "event: next\ndata: \(response)\n\n" }

    let plan: PlannedOperation
    let request: APIRequest

    var contentType: String { Self.mediaType }
    var isEndless: Bool { true }
    /// A new subscription starts with the current result.
    var resumes: Bool { true }
    var heartbeat: ByteBuffer? { ByteBuffer(string: ":\n\n") }

    /// It polls, because download progress and the hub cache change without an entry in the log.
    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        var previous: String?
        while true {
            let start: ContinuousClock.Instant = .now
            let response: String
            do { response = try await ModelSchema.response(to: plan, for: request) } catch let error as GraphQLError {
                return try await writer.write(ByteBuffer(string: Self.next(error.response) + Self.complete))
            }
            // Expensive subscriptions and a busy node get longer pauses.
            let pause: Duration = min(max(.seconds(1), (ContinuousClock.now - start) * 20), .seconds(30))
            try Task.checkCancellation()
            if response != previous { try await writer.write(ByteBuffer(string: Self.next(response))) }
            previous = response
            try await Task.sleep(for: pause)
        }
    }
}
