// SPDX-License-Identifier: Apache-2.0

/// The parts of Docker's API that answer 501, each with its alternative.
enum UnsupportedEndpoints {
    private static let swarm: [String: String] = [
        "swarm": "cluster", "nodes": "node", "services": "app", "tasks": "ps", "secrets": "secret", "configs": "config",
    ]

    static func error(for path: [String]) -> DockerError? {
        guard let first = path.first, let last = path.last else { return nil }
        if let command = swarm[first] {
            // Clean-up scripts leave the swarm, and expect the status of a node that is in none.
            return DockerError(
                path == ["swarm", "leave"] ? 503 : 501,
                "Hivemind does not implement Docker Swarm; use `hivemind \(command)` instead")
        }
        let hint: String
        switch (first, last) {
        case ("plugins", _):
            // `docker inspect NAME` also looks for a plugin, and skips an error that says "not supported".
            return DockerError(
                501,
                "Docker plugins are not supported; for built-in drivers, see `hivemind volume` and `hivemind log-target`"
            )
        case ("commit", _): hint = "`docker commit`; build the image from a Dockerfile"
        case ("distribution", _), ("images", "search"): hint = "registry queries; use a client such as skopeo"
        case ("containers", "export"), ("containers", "checkpoints"):
            hint = "container \(last); copy files with `docker cp`"
        case ("containers", "ws"): hint = "attach by WebSocket; use POST /containers/ID/attach"
        default: return nil
        }
        return DockerError(501, "Hivemind does not implement \(hint)")
    }
}
