// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Replication

extension Reason {
    init(failure error: any Error) {
        let advice: Hint? = (error as? Problem)?.advice ?? (error as? any ReasonError)?.reason.advice
        self.init(.waiting, String(failureText(error).prefix(1000)), advice: advice)
    }
}

enum ControllerCall: NodeCall {
    /// - Parameter namespace: nil for all namespaces and the cluster's own objects.
    case controllerFailures(namespace: String?)

    struct Answer: Codable, Sendable {
        var failures: [ControllerFailure]?
    }
}
