// SPDX-License-Identifier: Apache-2.0
internal import ContainerNetwork

/// Takes back what Docker, ufw and firewalld were asked to let through. The daemon must not run: it would ask again.
public enum FirewallRelease {
    /// - Returns: what was done, as commands; empty when nothing was there.
    public static func run(dataDirectory: String) async throws -> [String] {
        try await KernelNetworking(dataDirectory: dataDirectory).withdraw()
    }
}
