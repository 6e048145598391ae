// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import CoreFoundation
internal import Glibc
internal import Model

/// Runs blocking work on a thread of its own, with a mount table, root and working directory of its own: what is
/// mounted there nobody else sees, and it is gone when the thread ends, whatever happens.
enum PrivateThread {
    static func run<Value: Sendable>(
        _ work: @escaping @Sendable () throws(RuntimeError) -> Value
    ) async throws(RuntimeError) -> Value {
        try await ChangedThread.run(
            { () throws(RuntimeError) in
                let status = hm_unshare_mounts()
                guard status == 0 else {
                    throw RuntimeError(
                        .internal, "cannot create a mount namespace: \(String(cString: strerror(-status)))",
                        hint: "run the daemon as root")
                }
            }, work)
    }
}
