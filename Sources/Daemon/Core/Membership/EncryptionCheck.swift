// SPDX-License-Identifier: Apache-2.0
package import Model

/// Nodes on public addresses encrypt, unless the request opts out. Pure.
package enum EncryptionRule {
    /// Checks a join or a move in a cluster that does not encrypt.
    /// - Parameters:
    ///   - addresses: the cluster addresses that would carry the node's traffic.
    ///   - encrypt: the choice of the request.
    package static func refusal(ofUnencrypted addresses: [IPv4Address], encrypt: Bool?) -> Problem? {
        let exposed: IPv4Address? = addresses.first(where: \.needsEncryption)
        guard encrypt ?? (exposed != nil) else { return nil }
        return Problem(
            .conflict,
            "the cluster does not encrypt container traffic"
                + (exposed.map { ", and \($0) is a public address" } ?? ""),
            hint: "first run `hivemind cluster set --encrypt` on the cluster, or use private addresses. \(optOut)")
    }

    /// Explains why a cluster that did not ask for encryption cannot start without it.
    package static func explain(_ obstacle: Problem, at address: IPv4Address) -> Problem {
        Problem(
            obstacle.code, "\(address) is a public address, and \(obstacle.detail)",
            hint: (obstacle.hint.map { "\($0); or " } ?? "") + "use --advertise with a private address. \(optOut)")
    }

    private static let optOut: String = "With --no-encrypt, others on the path can read and forge container traffic"
}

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
