// SPDX-License-Identifier: Apache-2.0

/// Commands that people know from Docker and kubectl, and what comes closest here; `DockerVerbs` has those that mean the same.
enum DockerWords {
    /// - Parameter words: behind `hivemind`, up to the first that is not a command.
    static func hint(_ words: [String]) -> String? {
        switch words.joined(separator: " ") {
        case "create": "use `hivemind app deploy NAME --image IMAGE`"
        case "undo": "use `hivemind app rollback NAME`"
        case "history": "use `hivemind app history NAME` or `hivemind image history IMAGE`"
        case "export": "use `hivemind app export NAME` to print an app as a Compose file"
        case "diff": "use `hivemind app diff NAME`"
        case "set", "edit", "patch": "use `hivemind app update NAME`"
        case "describe", "get": "use `hivemind app info NAME`"
        case "container": "use `hivemind ps NAME`"
        case "compose":
            "use `hivemind up`, `down`, `exec` or `app run SERVICE -- COMMAND` in the directory of the Compose "
                + "file"
        case "network create", "network connect", "network disconnect", "network rm":
            "apps reach each other by name; use `hivemind network policy` to restrict connections"
        case "stack": "use `hivemind app deploy -f compose.yaml`"
        case "swarm": "use `hivemind cluster init` or `hivemind cluster join TOKEN`"
        case "commit": "build an image from a Dockerfile instead: `hivemind build`"
        case let line where line.hasPrefix("import "): "use `hivemind image import FILE` to import an image"
        default: nil
        }
    }
}
