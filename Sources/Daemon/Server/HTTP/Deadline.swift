// SPDX-License-Identifier: Apache-2.0
internal import Model
package import NIOCore
internal import ServiceLifecycle

/// How long requests may take.
package struct RequestLimits: Sendable {
    /// From the end of the head to the answer.
    var ordinary: Duration
    /// Pulling and importing images.
    package var image: Duration
    /// A connection without a request ends after this time, also one that does not finish its handshake or the head of
    /// a request.
    package var idle: Duration
    /// What is left for requests once shutdown began.
    var drain: Duration
    /// An event stream tells its position at least this often.
    package var bookmark: Duration
    /// Between two words of an event stream about how far the same job is.
    package var progress: Duration
    /// Between two words to an open web page about what changes without an entry of the log, such as who leads.
    package var overview: Duration
    /// An event stream ends when its client takes nothing for so long. The client can come back and go on after its
    /// last event.
    var stall: Duration
    /// Streams without an end at once: events and followed logs. More are refused as busy, so that requests have connections.
    var streamsMax: Int
    /// Between two checks that the client of such a stream still has the right to it.
    var recheck: Duration
    /// JSON bodies.
    var jsonBytesMax: Int
    /// Image archives.
    var archiveBytesMax: Int64
    /// Free space an upload leaves on the disk of the data directory.
    var reserveBytes: Int64
    /// Connections served at once; more wait in the backlog of the socket. A browser with the page open keeps up to six.
    var connectionsMax: Int

    package init(
        ordinary: Duration = .seconds(60), image: Duration = .seconds(30 * 60), idle: Duration = .seconds(75),
        drain: Duration = .seconds(5), bookmark: Duration = .seconds(5), progress: Duration = .seconds(1),
        overview: Duration = .seconds(10), stall: Duration = .seconds(60), streamsMax: Int = 512,
        recheck: Duration = .seconds(2), jsonBytesMax: Int = 4 << 20, archiveBytesMax: Int64 = 32 << 30,
        reserveBytes: Int64 = 512 << 20, connectionsMax: Int = 4096
    ) {
        self.ordinary = ordinary
        self.image = image
        self.idle = idle
        self.drain = drain
        self.bookmark = bookmark
        self.progress = progress
        self.overview = overview
        self.stall = stall
        self.streamsMax = streamsMax
        self.recheck = recheck
        self.jsonBytesMax = jsonBytesMax
        self.archiveBytesMax = archiveBytesMax
        self.reserveBytes = reserveBytes
        self.connectionsMax = connectionsMax
    }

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
