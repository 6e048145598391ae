// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import CoreFoundation
internal import Glibc
internal import Model

/// Runs blocking work in the network of a container. A network namespace belongs to a thread, so it gets one of its own.
enum NetworkThread {
    /// - Parameter pid: of a process in the namespace.
    /// - Throws: also when there is no such process.
    static func run<Value: Sendable>(
        inNetworkOf pid: pid_t, _ work: @escaping @Sendable () throws(RuntimeError) -> Value
    ) async throws(RuntimeError) -> Value {
        try await ChangedThread.run({ () throws(RuntimeError) in try enter(pid) }, work)
    }

    private static func enter(_ pid: pid_t) throws(RuntimeError) {
        let namespace = open("/proc/\(pid)/ns/net", O_RDONLY | O_CLOEXEC)
        guard namespace >= 0 else { throw TaskFiles.failure("enter the network namespace of process", "\(pid)") }
        defer { close(namespace) }
        errno = -hm_setns_net(namespace)
        guard errno == 0 else { throw TaskFiles.failure("enter the network namespace of process", "\(pid)") }
    }
}
