// SPDX-License-Identifier: Apache-2.0

/// The kinds of machines that nodes are, written as images have it: `linux/amd64`.
public enum NodePlatform {
    public static let architectures = ["amd64", "arm64"]

    /// Of this machine.
    public static var own: String {
        #if arch(arm64)
            "linux/arm64"
        #else
            "linux/amd64"
        #endif
    }

    public static var ownArchitecture: String { architecture(of: own) }

    /// `amd64` for `linux/amd64`.
    public static func architecture(of platform: String) -> String { String(platform.dropFirst("linux/".count)) }

    /// The name that images have for what the kernel calls otherwise.
    public static func architecture(named name: String) -> String {
        switch name.lowercased() {
        case "x86_64": "amd64"
        case "aarch64": "arm64"
        case let other: other
        }
    }

    /// What keeps tasks to nodes of `platform`, whatever its variant; nil for one that no node can be.
    public static func constraint(for platform: String) -> String? {
        let parts = platform.lowercased().split(separator: "/").map { architecture(named: String($0)) }
        guard parts.count >= 2, parts[0] == "linux", architectures.contains(parts[1]) else { return nil }
        return "node.platform.arch == \(parts[1])"
    }
}
