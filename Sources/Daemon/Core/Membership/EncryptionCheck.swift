// SPDX-License-Identifier: Apache-2.0
package import Model

extension Networking {
    /// What keeps this machine from a cluster whose nodes encrypt what containers say; nil when nothing does. A machine that
    /// cannot stays out, as no node may send in the clear what people take for secret.
    package func problemOfEncryption() async throws -> Problem? {
        if let obstacle = try await encryptionObstacle() {
            return Problem(
                .conflict,
                "this machine cannot encrypt container traffic between nodes: \(obstacle.message)",
                hint: obstacle.hint)
        }
        let port = StandardPorts.encrypted
        let wanted = PublishedPort(hostPort: port, containerPort: port, protocol: .udp)
        guard await !portsInUse([wanted]).isEmpty else { return nil }
        return Problem(
            .portConflict,
            "UDP port \(port), needed for encrypted traffic, is in use by another program on this machine",
            hint: "find the program (ss -ulnp sport = \(port)) and stop it")
    }
}
