// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Replication

extension Reason {
    init(failure error: any Error) {
        let hint = (error as? Problem)?.hint ?? (error as? any ReasonError)?.reason.hint
        self.init(.waiting, String(failureText(error).prefix(1000)), hint: hint)
    }
}

enum ControllerCall: NodeCall {
    /// - Parameter namespace: nil for all namespaces and the cluster's own objects.
    case controllerFailures(namespace: String?)

    struct Answer: Codable, Sendable {
        var failures: [ControllerFailure]?
    }
}
