// SPDX-License-Identifier: Apache-2.0

/// Runs a call that creates something in containerd to its end, even if the caller is cancelled meanwhile.
///
/// containerd goes on with a cancelled call, or stops halfway. Either way, the caller's clean-up would miss the shim, control group,
/// snapshot or lease. The call's own deadline still applies.
func uninterrupted<Value: Sendable>(_ call: @escaping @Sendable () async throws -> Value) async throws -> Value {
    try Task.checkCancellation()
    // Not detached: the call must carry the caller's lease.
    return try await Task { try await call() }.value
}
