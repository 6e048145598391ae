// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import ServiceLifecycle
internal import Synchronization

/// Stops the node's services so that it starts again in the same process, as the `IdentityChange` says that was written.
final class NodeRestart: Service {
    private let requested = Mutex(false)
    private let requests: AsyncStream<Void>
    private let input: AsyncStream<Void>.Continuation

    init() { (requests, input) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(1)) }

    var isRequested: Bool { requested.withLock { $0 } }

    /// Requests under way are answered first, also the one that asked for this.
    func request() {
        requested.withLock { $0 = true }
        input.yield()
    }

    /// Returns when a restart is asked for, which ends the service group.
    func run() async throws {
        for await _ in requests.cancelOnGracefulShutdown() { return }
    }
}

/// Ends the service group with an error when the core cannot go on.
final class CoreFailure: Service {
    private let errors: AsyncStream<DaemonError>
    private let input: AsyncStream<DaemonError>.Continuation

    init() { (errors, input) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(1)) }

    func report(_ error: DaemonError) { input.yield(error) }

    func run() async throws {
        for await error in errors.cancelOnGracefulShutdown() { throw error }
    }
}
