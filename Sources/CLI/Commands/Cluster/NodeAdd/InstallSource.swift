// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import Glibc
internal import Model

/// The files that a machine without Hivemind gets.
struct InstallSource: Sendable {
    struct File: Sendable {
        var local: String
        /// Relative to the installation prefix, or `package`.
        var remote: String
    }

    #if arch(arm64)
        private static let ownArchitecture: String = "aarch64"
    #else
        private static let ownArchitecture: String = "x86_64"
    #endif

    /// `deb`, `archive` or `files`, as the script of `NodeInstaller` expects it.
    let kind: String
    let files: [File]
    let description: String

    init(package path: String, name: String) throws {
        let descriptor: Int32 = open(path, O_RDONLY | O_CLOEXEC)
        defer { close(descriptor) }
        var head: [UInt8] = [UInt8](repeating: 0, count: 8)
        _ = read(descriptor, &head, 8)
        let isDebian: Bool = head.starts(with: "!<arch>\n".utf8)
        guard isDebian || head.starts(with: [0x1f, 0x8b]) else {
            throw CLIError.usage(
                "`\(name)` is not a Hivemind package", hint: "pass a .deb or .tar.gz file of `make package`")
        }
        kind = isDebian ? "deb" : "archive"
        files = [File(local: path, remote: "package")]
        description = "`\(name)`"
    }

    /// The programs beside this one. An installation also has the services and scripts; a build directory does not.
    init(for architecture: String) throws {
        let hint: String = "pass the node package for \(architecture): --package FILE"
        guard architecture == Self.ownArchitecture else {
            throw CLIError(
                .general,
                "the machine's architecture is \(architecture), but the programs here are for \(Self.ownArchitecture)",
                hint: hint)
        }
        let own: String = try OwnProgram.path()
        let directory: String = String(own.prefix(upTo: own.lastIndex(of: "/") ?? own.startIndex))
        var found: [File] = [File(local: own, remote: "bin/hivemind")]
        for name in ["hivemindd", "hivemind-log"] {
            guard access("\(directory)/\(name)", R_OK) == 0 else {
                throw CLIError.usage("nothing to install: `\(directory)/\(name)` does not exist", hint: hint)
            }
            found.append(File(local: "\(directory)/\(name)", remote: "bin/\(name)"))
        }
        let scripts: [String] = [
            "builder-containerd", "builder-dockerd", "check", "demo-image", "docker-buildx", "postgres-tools.tar.gz",
            "release-key.gpg", "restic", "start",
            "swift-backtrace", "uninstall",
        ]
        let others: [String] =
            scripts.map { "lib/hivemind/\($0)" } + [
                "lib/systemd/system/hivemind.service", "lib/systemd/system/hivemind-containers.service",
                "share/bash-completion/completions/hivemind", "share/man/man1/hivemind.1.gz",
                "share/doc/hivemind/copyright",
            ]
        found += others.map { File(local: "\(directory)/../\($0)", remote: $0) }.filter { access($0.local, R_OK) == 0 }
        kind = "files"
        files = found
        description = "the programs in `\(directory)` (version \(BuildInfo.version))"
    }
}
