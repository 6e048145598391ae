// SPDX-License-Identifier: Apache-2.0

/// Where a container whose service has an `identity` finds the API, and what it shows there.
public enum ContainerIdentity {
    /// The API's socket is in it, where `hivemind` looks for one by itself.
    public static let directory = "/run/hivemind"
    public static let socketName = "hivemind.sock"
    /// A token that is made anew before it ends.
    public static let tokenPath = "\(FileSpec.secretsDirectory)/hivemind-token"
    public static let tokenVariable = "HIVEMIND_TOKEN_FILE"

    /// For its programs.
    public static let environment = [
        "HIVEMIND_SOCKET": "\(directory)/\(socketName)", tokenVariable: tokenPath,
    ]
}

extension Validation {
    static func checkIdentity(of spec: ServiceSpec, _ field: String, _ faults: inout SpecFaults) {
        guard let role = spec.identity else { return }
        if role == .admin {
            faults.add(
                field, "a container cannot be an admin, because admins are not limited to a namespace",
                hint: "use viewer or operator")
        }
        let targets = spec.mounts.map(\.target) + (spec[.secret] + spec[.config]).compactMap(\.target)
        for target in targets {
            let isTaken =
                target == ContainerIdentity.tokenPath || target == ContainerIdentity.directory
                || target.hasPrefix("\(ContainerIdentity.directory)/")
            guard isTaken else { continue }
            faults.add(
                field, "\(shown(target)) is reserved for the container's access to the API",
                hint: "mount at another path")
        }
    }
}
