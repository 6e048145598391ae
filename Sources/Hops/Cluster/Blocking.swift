// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import HTTPClient
internal import HopsFiles
internal import HopsModel
internal import Model

/// Waits for asynchronous work. Call it on a plain thread, never in a task.
/// - Throws: errors of Hivemind's client and of the HTTP client as `HopsError`, and others as they are.
public func blocking<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) throws -> Value {
    do { return try waitForTask(work) } catch { throw translated(error) }
}

func translated(_ error: any Error) -> any Error {
    if let error = error as? HTTPError {
        // The caller names the address. libcurl's message would repeat it twice.
        if error.code == .couldNotConnect {
            let reason = error.isHostUnknown ? "the host name is unknown" : "it accepts no connection"
            return HopsError(.unreachable, reason, hint: error.hint)
        }
        let isUnreachable = [.connectionLost, .tls].contains(error.code)
        // Foreign text: libcurl names the private socket of a port forward, which means nothing to the user.
        let plain = error.code == .timeout ? "it did not respond in time" : "the connection was closed"
        let message = error.message.containsBytes("socket /proc/self/fd/") ? plain : error.message
        return HopsError(
            error.code == .timeout ? .timedOut : isUnreachable ? .unreachable : .failed, message, hint: error.hint)
    }
    guard let error = error as? CLIError else { return error }
    if error.cause == .nodeUnreachable {
        return HopsError(
            .unreachable, "a node of the cluster accepts no connection",
            hint: "try again in a moment; `hops cluster pods` shows the state of the pods")
    }
    let codes: [CLIExitStatus: HopsError.Code] = [
        .usage: .invalid, .connection: .unreachable, .authentication: .unauthenticated, .permission: .denied,
        .notFound: .notFound, .conflict: .conflict, .timeout: .timedOut,
    ]
    guard error.exit == .connection else {
        return HopsError(codes[error.exit] ?? .failed, error.message, hint: error.hint)
    }
    return HopsError(
        .unreachable, "cannot reach the Hivemind cluster: \(error.message)",
        hint: "check `hivemind status`. To use another node, set HIVEMIND_CONTEXT; for a store on the cluster, "
            + "set HOPS_HOST='hivemind://NAMESPACE?context=NAME' instead")
}
