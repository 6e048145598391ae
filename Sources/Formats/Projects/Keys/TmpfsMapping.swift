// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Compose
internal import Model
internal import Parse

/// Reads the mount options of a tmpfs, from a service's `tmpfs` or from a volume's `driver_opts`.
struct TmpfsMapping: Sendable {
    private(set) var mount: MountSpec
    /// The differences from the requested options.
    private(set) var changes: [String] = []

    init(target: String, options: String) throws(CLIError) {
        var kept: [String] = []
        for option in options.split(separator: ",").map(String.init) {
            let name: Substring = option.prefix { $0 != "=" }
            if option.hasSuffix("%"), Int(option.dropFirst("size=".count).dropLast()) ?? 0 < 50 {
                throw .usage("`\(option)` is not supported; specify the size in bytes")
            } else if option.hasSuffix("%") || option == "size=0" {
                changes.append("`\(option)` has no effect: the size is half of the node's memory; specify it in bytes")
            } else if ["size", "mode", "ro", "rw", "noexec", "nosuid", "nodev"].contains(name)
                || MountFlags.isForTmpfs(option)
            {
                kept.append(option)
            } else if !["defaults", "relatime", "atime", "async", "private", "rprivate"].contains(option) {
                changes.append("mount option `\(option)` has no effect")
            }
        }
        mount = try MountParser.tmpfs(kept.isEmpty ? "/" : "/:\(kept.joined(separator: ","))")
        mount.target = PathText.clean(target)
        if case .tmpfs(let size?) = mount.source { mount.source = Self.source(bytes: size) }
    }

    /// - Parameter text: `PATH` or `PATH:OPTIONS`.
    init(_ text: String) throws(CLIError) {
        let parts: [Substring] = text.parts(between: ":", maxSplits: 1)
        try self.init(target: String(parts[0]), options: parts.count > 1 ? String(parts[1]) : "")
    }

    /// The kernel rounds a size up to a page, and takes 0 for no limit.
    static func source(bytes: Int64?) -> MountSpec.Source {
        .tmpfs(sizeBytes: bytes.flatMap { $0 == 0 ? nil : max($0, 4096) })
    }
}
