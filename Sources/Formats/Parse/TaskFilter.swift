// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import Model

/// `--filter name=web`, as `docker ps` has it: of one key any value, of several keys all. Pure.
package struct TaskFilter: Sendable {
    private var values: [String: [String]] = [:]

    /// By the names that Docker has for the same.
    private static let keys = [
        "name": "name", "status": "status", "node": "node", "image": "image", "ancestor": "image", "id": "id",
        "health": "health",
    ]
    /// What `docker ps` calls them.
    private static let states = ["exited": ["stopped", "failed"], "created": ["pending", "preparing", "starting"]]

    package init(_ texts: [String]) throws(CLIError) {
        for text in texts {
            let parts = text.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2, let key = Self.keys[parts[0]] else {
                throw .usage(
                    "invalid --filter `\(text)`",
                    hint: "use a form like name=web; the keys are name, status, node, image, id and health")
            }
            values[key, default: []] += key == "status" ? Self.states[parts[1]] ?? [parts[1]] : [parts[1]]
        }
    }

    package var isEmpty: Bool { values.isEmpty }
    /// Tasks that have ended are meant, which a list leaves out.
    package var wantsEnded: Bool { values["status"]?.contains { ["stopped", "failed"].contains($0) } ?? false }

    package func keeps(_ task: TaskView) -> Bool {
        values.allSatisfy { key, wanted in
            wanted.contains { value in
                switch key {
                // Any part of it, as there.
                case "name": "\(task.app)/\(task.service)".contains(value)
                case "status": task.state == value
                case "node": task.node == value
                case "image":
                    task.image == value || task.image.hasPrefix("\(value):") || task.image.hasPrefix("\(value)@")
                case "id": task.id.raw.hasPrefix(value)
                default: task.health?.rawValue == value
                }
            }
        }
    }
}
