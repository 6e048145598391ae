// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model

enum PortCheck {
    /// Whether a connection is taken.
    static func connect(to address: IPv4Address, port: UInt16, timeoutMilliseconds: Int64) async -> ProbeResult {
        let file = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | O_NONBLOCK | O_CLOEXEC, 0)
        guard file >= 0 else { return failure(port) }
        defer { close(file) }
        var destination = sockaddr_in()
        destination.sin_family = sa_family_t(AF_INET)
        destination.sin_port = port.bigEndian
        destination.sin_addr.s_addr = address.value.bigEndian
        let begun = withUnsafePointer(to: &destination) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                Glibc.connect(file, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        if begun == 0 { return ProbeResult(.passed) }
        guard errno == EINPROGRESS else { return failure(port) }
        var event = pollfd(fd: file, events: Int16(POLLOUT), revents: 0)
        // It waits without a thread, because any number of checks may hang.
        let deadline = ContinuousClock.now + .milliseconds(min(timeoutMilliseconds, 3_600_000))
        var pause = Duration.milliseconds(1)
        while poll(&event, 1, 0) <= 0 {
            guard ContinuousClock.now < deadline, !Task.isCancelled else {
                return ProbeResult(.failed, "connection to port \(port) timed out")
            }
            try? await Task.sleep(until: min(deadline, .now + pause))
            pause = min(pause * 2, .milliseconds(250))
        }
        var fault: Int32 = 0
        var size = socklen_t(MemoryLayout<Int32>.size)
        getsockopt(file, SOL_SOCKET, SO_ERROR, &fault, &size)
        errno = fault
        return fault == 0 ? ProbeResult(.passed) : failure(port)
    }

    private static func failure(_ port: UInt16) -> ProbeResult {
        ProbeResult(
            .failed, "cannot connect to port \(port): \(String(cString: strerror(errno)))", fault: .noConnection)
    }
}
