// SPDX-License-Identifier: Apache-2.0

/// Commands that people know from Docker and kubectl, and what comes closest here; `DockerVerbs` has those that mean the same.
enum DockerWords {
    /// - Parameter words: behind `hivemind`, up to the first that is not a command.
    static func hint(_ words: [String]) -> String? {
        switch words.joined(separator: " ") {
        case "create": "write `hivemind app deploy NAME --image IMAGE`"
        case "undo": "write `hivemind app rollback NAME`"
        case "history": "write `hivemind app history NAME`, or `hivemind image history IMAGE`"
        case "diff": "write `hivemind app diff NAME`"
        case "set", "edit", "patch": "write `hivemind app update NAME`"
        case "describe", "get": "write `hivemind app info NAME`"
        case "container": "write `hivemind ps NAME`"
        case "compose": "write `hivemind up`, `down`, `exec` or `app run SERVICE -- COMMAND` beside the Compose file"
        case "network create", "network connect", "network disconnect", "network rm":
            "apps reach one another by name; `hivemind security network-policy` says who may call whom"
        case "stack": "write `hivemind app deploy -f compose.yaml`"
        case "swarm": "write `hivemind cluster init`, or `hivemind cluster join TOKEN`"
        case "commit": "images are built: write `hivemind build`"
        case let line where line.hasPrefix("import "): "write `hivemind image import FILE` for images"
        default: nil
        }
    }
}
