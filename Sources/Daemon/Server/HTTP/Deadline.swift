// SPDX-License-Identifier: Apache-2.0
internal import Model
package import NIOCore
internal import ServiceLifecycle

/// How long requests may take.
package struct RequestLimits: Sendable {
    /// From the end of the head to the answer.
    var ordinary: Duration = .seconds(60)
    /// Pulling and importing images.
    package var image: Duration = .seconds(30 * 60)
    /// A connection without a request ends after this time, also one that does not finish its handshake or the head of
    /// a request.
    package var idle: Duration = .seconds(75)
    /// What is left for requests once shutdown began.
    var drain: Duration = .seconds(5)
    /// An event stream tells its position at least this often.
    package var bookmark: Duration = .seconds(5)
    /// Between two words of an event stream about how far the same job is.
    package var progress: Duration = .seconds(1)
    /// Between two words to an open web page about what changes without an entry of the log, such as who leads.
    package var overview: Duration = .seconds(10)
    /// An event stream ends when its client takes nothing for so long. The client can come back and go on after its
    /// last event.
    var stall: Duration = .seconds(60)
    /// Streams without an end at once: events and followed logs. More are refused as busy, so that requests have connections.
    var streamsMax: Int = 512
    /// Between two checks that the client of such a stream still has the right to it.
    var recheck: Duration = .seconds(2)
    /// JSON bodies.
    var jsonBytesMax: Int = 4 << 20
    /// Image archives.
    var archiveBytesMax: Int64 = 32 << 30
    /// Free space an upload leaves on the disk of the data directory.
    var reserveBytes: Int64 = 512 << 20
    /// Connections served at once; more wait in the backlog of the socket. A browser with the page open keeps up to six.
    var connectionsMax: Int = 4096

    package init() {}

    func deadline(of route: Route, started: NIODeadline) -> NIODeadline {
        route.waitsForPull ? .distantFuture : started + TimeAmount(route.isImageWork ? image : ordinary)
    }
}

/// Runs `operation` and answers with `timeout` at the deadline, whether or not it reacts to cancellation. An operation
/// that does not react ends by itself later.
/// - Parameters:
///   - deadline: on the loop's clock.
///   - drain: what is left of it once shutdown began.
package func withDeadline<Value: Sendable>(
    _ deadline: NIODeadline,
    drain: Duration,
    on eventLoop: any EventLoop,
    _ operation: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    // Only the first completion of the promise counts.
    let promise = eventLoop.makePromise(of: Value.self)
    let work = Task(executorPreference: LoopExecutor(eventLoop)) {
        do { promise.succeed(try await operation()) } catch { promise.fail(error) }
    }
    @Sendable func end(_ error: any Error) {
        promise.fail(error)
        work.cancel()
    }
    let timer = eventLoop.scheduleTask(deadline: deadline) {
        end(
            Problem(
                .timeout, "the request timed out",
                hint: "check the object before you retry: the change may still be applied"))
    }
    defer { timer.cancel() }
    return try await withTaskCancellationHandler {
        try await withGracefulShutdownHandler {
            try await promise.futureResult.get()
        } onGracefulShutdown: {
            eventLoop.scheduleTask(in: TimeAmount(drain)) { end(stoppingProblem) }
        }
    } onCancel: {
        end(CancellationError())
    }
}

let stoppingProblem = Problem(
    .runtimeUnavailable, "the daemon is stopping", hint: "retry when the daemon is running again")
