// SPDX-License-Identifier: Apache-2.0
package import Model

/// What to do next, where neither the daemon nor the command said it.
package enum Hints {
    package static let startDaemon =
        "start the daemon with `sudo hivemind daemon`, or specify its socket with --socket (HIVEMIND_SOCKET)"
    /// A daemon makes its socket only when it starts.
    package static let noSocket: String =
        startDaemon + "; if it is running and its socket was deleted, run `systemctl restart hivemind`"
    package static let generic = "check `hivemind status` and the daemon's log"

    /// `hivemind daemon` would start a node of this machine instead of the dev cluster's node.
    package static func deadDevNode(directory: String) -> String {
        "this node of the dev cluster has stopped; its log is in \(directory). Use another node's socket (`sudo "
            + "hivemind dev cluster ls --dir \(directory)`), or create the cluster again with `dev cluster down` and "
            + "`dev cluster up`"
    }

    /// Used when a problem came without a hint.
    package static func problem(_ code: Problem.Code) -> String? {
        switch code {
        case .badRequest, .invalidSpec: "run the command with --help to see its usage"
        case .invalidName: "use lower-case letters, digits and hyphens"
        case .notFound: "list the existing objects with `ls`, and check --namespace"
        case .methodNotAllowed: "run `hivemind version` to compare the versions of the daemon and the CLI"
        case .conflict, .preconditionFailed: "check the object's current state, then try again"
        case .compacted: "list the objects again, then follow events from the index of that list"
        case .portConflict: "choose another host port; run `hivemind app ls` to see the ports in use"
        case .volumeInUse: "delete the apps that use it first, or redeploy them without it"
        case .imageInUse: "delete or redeploy the apps that use it first"
        case .imageNotFound: "check the image name and tag; run `hivemind image ls` to list the images on this node"
        case .imageInvalid: "rebuild the image for Linux and this machine's architecture"
        case .registryUnreachable: "check the registry's name and the network, then try again"
        case .registryDenied: "check the image name, and that this node has permission to pull from the registry"
        case .providerUnreachable: "check the identity provider; API tokens and the local socket still work"
        case .payloadTooLarge: "send less data in one request"
        case .unauthenticated, .forbidden:
            "use the socket as root, or a context with another token; run `hivemind auth whoami` to see your role"
        case .busy, .noLeader, .timeout: "try again in a moment; `hivemind status` shows the node's state"
        case .noSpace: "free disk space on the node: `hivemind image rm`, `hivemind system prune`"
        case .runtimeUnavailable: "run `hivemind status` to check the container runtime"
        case .internal: nil
        }
    }
}
