// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
internal import Programs

extension ProcessIdentity {
    /// Waits until the process has ended or the time is over. It may return earlier, so the caller checks `hasEnded`.
    /// - Throws: `CancellationError` as soon as the task is cancelled.
    func waitForEnd(milliseconds: Int32) async throws {
        let descriptor: Int32 = hm_pidfd_open(pid)
        let (ends, end) = AsyncStream<Void>.makeStream()
        let wait: @Sendable () -> Void = {
            var request = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            poll(&request, 1, milliseconds)
            close(descriptor)
            end.finish()
        }
        // Checked after the descriptor is open, because another process may have taken the number.
        guard descriptor >= 0, isRunning, PlainThread.start(wait) == 0 else {
            if descriptor >= 0 { close(descriptor) }
            return try await Task.sleep(for: .milliseconds(200))
        }
        for await _ in ends {}
        try Task.checkCancellation()
    }
}
