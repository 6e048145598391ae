// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import Glibc
public import HopsModel
internal import Synchronization

/// Shuts a socket down at a deadline, which ends any call of a client library that is blocked on it.
public final class SocketDeadline: Sendable {
    private let seconds: Int
    /// A copy of the library's descriptor, because the library may close its own at any time.
    private let socket: Int32
    private let hasExpired = Atomic(false)
    // Only `init` and `deinit` use the timer.
    private nonisolated(unsafe) let timer = DispatchSource.makeTimerSource()

    public init(socket: Int32, seconds: Int) {
        (self.socket, self.seconds) = (fcntl(socket, F_DUPFD_CLOEXEC, 0), seconds)
        timer.setEventHandler { [weak self] in
            self?.hasExpired.store(true, ordering: .sequentiallyConsistent)
            self?.disconnect()
        }
        timer.schedule(deadline: .now() + .seconds(seconds))
        timer.activate()
    }

    deinit {
        timer.cancel()
        close(socket)
    }

    public func disconnect() { shutdown(socket, Int32(SHUT_RDWR)) }

    /// The error to report if the deadline has passed.
    public var error: HopsError? {
        guard hasExpired.load(ordering: .sequentiallyConsistent) else { return nil }
        return HopsError(.timedOut, "the database did not finish the query within \(seconds) seconds")
    }
}
