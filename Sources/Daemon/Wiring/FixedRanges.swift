// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import Model

/// Why a node cannot take other address ranges, and what is left to do when the host has a route into them. Pure.
struct FixedRanges: Sendable {
    /// Otherwise the node is alone, and has apps.
    let isOfCluster: Bool
    /// The configuration names others, in vain.
    let areOthersWanted: Bool
    let dataDirectory: String

    /// - Parameter conflict: as the network tells it, with a range that is free in its hint.
    func error(_ conflict: Reason) -> DaemonError {
        var message: String = conflict.message
        if areOthersWanted {
            message += "; the range that you specified was not applied because this node "
            message += isOfCluster ? "is in a cluster" : "has apps"
        }
        let remove: String = "delete that route (ip route delete)"
        if isOfCluster {
            return DaemonError(message, hint: "\(remove); the address ranges of a cluster cannot be changed")
        }
        // In a network of its own nothing is in the daemon's way, and its socket is a file that is reached all the same.
        var hint: String = "\(remove); or stop the service, run "
        hint +=
            "`unshare --net hivemind daemon --data-dir \(dataDirectory)`, delete the apps (volumes are kept), "
            + "then start with another range"
        if !areOthersWanted, let free = conflict.hint { hint += "; \(free)" }
        return DaemonError(message, hint: hint)
    }
}
