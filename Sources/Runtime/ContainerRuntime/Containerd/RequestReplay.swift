// SPDX-License-Identifier: Apache-2.0
internal import GRPCCore
internal import Synchronization

/// Sends the message of a unary call if grpc-swift has skipped it.
///
/// A call with a retry policy reads its message from a buffer that another task fills. If that task writes the message
/// and closes the buffer just as the call starts to wait, grpc-swift 2.4.3 reports an empty buffer
/// (`BroadcastAsyncSequence`, `setContinuation`). containerd would answer the empty request with `unknown: EOF`.
/// The message is still in the buffer, so a second read finds it.
struct RequestReplay: ClientInterceptor {
    func intercept<Input: Sendable, Output: Sendable>(
        request: StreamingClientRequest<Input>,
        context: ClientContext,
        next: (StreamingClientRequest<Input>, ClientContext) async throws -> StreamingClientResponse<Output>
    ) async throws -> StreamingClientResponse<Output> {
        guard context.descriptor.type == .unary else { return try await next(request, context) }
        let replaying = StreamingClientRequest<Input>(metadata: request.metadata) { writer in
            let watched = WatchedWriter<Input>(writer)
            try await request.producer(RPCWriter<Input>(wrapping: watched))
            if !watched.hasWritten.load(ordering: .relaxed) { try await request.producer(writer) }
        }
        return try await next(replaying, context)
    }
}

private final class WatchedWriter<Element: Sendable>: RPCWriterProtocol {
    let hasWritten: Atomic<Bool> = Atomic<Bool>(false)
    private let writer: RPCWriter<Element>

    init(_ writer: RPCWriter<Element>) { self.writer = writer }

    func write(_ element: Element) async throws {
        hasWritten.store(true, ordering: .relaxed)
        try await writer.write(element)
    }

    func write(contentsOf elements: some Sequence<Element>) async throws {
        for element in elements { try await write(element) }
    }
}
