// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// The files of Hivemind on this machine. Several nodes may share them. All calls block.
struct Installation: Sendable {
    /// The directory of the programs.
    let directory: String
    let isOwnedByDpkg: Bool

    static let current: Installation = {
        let program: String = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? "/"
        let directory = String(program.prefix(upTo: program.lastIndex(of: "/") ?? program.startIndex))
        let owner: String? =
            directory == "/usr/bin" ? try? HostTool.run("dpkg-query", ["--search", "/usr/bin/hivemindd"]) : nil
        return Installation(directory: directory, isOwnedByDpkg: owner?.hasPrefix("hivemind:") == true)
    }()

    var daemon: String { directory + "/hivemindd" }

    /// Identifies the file of the running daemon.
    static var runningStamp: String? { stamp(of: UpgradeProcess.ownProgram) }

    /// Throws what would make `install` fail.
    func check(_ package: StagedPackage) throws {
        guard access(directory, W_OK) == 0 else {
            throw Problem(
                .conflict, "cannot replace the programs in `\(directory)`: \(errorText(errno))",
                hint: "make the directory writable for the daemon, or upgrade this node by hand")
        }
        let sizes: [Int64] = try targets(of: package).map { UpgradeFiles.size(of: $0.source) ?? 0 }
        try UpgradeFiles.require(bytes: sizes.reduce(16 << 20, +), in: directory)
        guard isOwnedByDpkg else { return }
        guard package.view.format == .deb else {
            throw Problem(.conflict, "dpkg owns the programs, so the package must be a .deb file")
        }
        // dpkg would unpack a package whose dependencies are missing, and leave it unconfigured.
        let options: [String] = ["--simulate", "--no-install-recommends", "--no-remove", "--allow-downgrades"]
        let plan: String = try HostTool.run("apt-get", options + ["install", package.file])
        let needed: [Substring] = plan.split(separator: "\n").filter { $0.hasPrefix("Inst ") }
            .map { $0.dropFirst(5).prefix { $0 != " " } }.filter { $0 != "hivemind" }
        guard needed.isEmpty else {
            throw Problem(
                .conflict, "the package needs other packages first",
                hint: "run on that node: apt install \(needed.joined(separator: " "))")
        }
    }

    func install(_ package: StagedPackage) throws {
        if isOwnedByDpkg {
            let settings: [String: String] = ["HIVEMIND_NO_RESTART": "1", "DEBIAN_FRONTEND": "noninteractive"]
            return try Self.retryingWhileDpkgIsLocked {
                try HostTool.run(
                    "dpkg", ["--force-confold", "--install", package.file],
                    environment: HostTool.environment.merging(settings) { $1 })
            }
        }
        // All files are written before the first one is renamed, so a full disk changes nothing.
        var changed: [String] = []
        defer { for target in changed { unlink(Self.hidden(target, "new")) } }
        for (source, target) in try targets(of: package)
        where !FileManager.default.contentsEqual(atPath: source, andPath: target) {
            changed.append(target)
            try copy(source, to: Self.hidden(target, "new"))
        }
        for target in changed {
            if target.hasPrefix(directory + "/") {
                unlink(Self.hidden(target, "previous"))
                link(target, Self.hidden(target, "previous"))
            }
            guard rename(Self.hidden(target, "new"), target) == 0 else {
                throw APIServerError.system("replace", target, errno)
            }
        }
        // The new daemon may raise the feature level. A power loss must not bring back programs that reject it.
        for folder in Set(changed.map(Self.folder)) {
            do { try syncToDisk(folder) } catch { throw APIServerError.system("write", folder, error.number) }
        }
        if getenv("NOTIFY_SOCKET") != nil, changed.contains(where: { $0.hasSuffix(".service") }) {
            // Without it, systemd keeps the old unit until the next boot, which also works.
            _ = try? HostTool.run("systemctl", ["daemon-reload"], seconds: 30)
        }
    }

    /// dpkg does not wait for its lock, which unattended-upgrades takes daily.
    private static func retryingWhileDpkgIsLocked(_ body: () throws -> Void) throws {
        let deadline: ContinuousClock.Instant = .now + .seconds(1_800)
        while true {
            do { return try body() } catch {
                guard isDpkgLocked else { throw error }
                while isDpkgLocked, ContinuousClock.now < deadline { sleep(1) }
                guard ContinuousClock.now < deadline else { throw error }
            }
        }
    }

    /// Whether another program installs packages now.
    static var isDpkgLocked: Bool {
        ["lock-frontend", "lock"].contains { name in
            let file: Int32 = open("/var/lib/dpkg/\(name)", O_RDONLY | O_CLOEXEC)
            guard file >= 0 else { return false }
            defer { close(file) }
            return lockf(file, F_TEST, 0) != 0
        }
    }

    /// Puts the running version back if it was replaced, also by another node that shares the directory.
    func restore() {
        guard Self.stamp(of: Self.hidden(daemon, "previous")) == Self.runningStamp else { return }
        for name in previousPrograms {
            rename("\(directory)/\(name)", "\(directory)/\(name.dropFirst().dropLast(".upgrade-previous".count))")
        }
    }

    func deletePreviousPrograms() {
        for name in previousPrograms { unlink("\(directory)/\(name)") }
    }

    private var previousPrograms: [String] {
        let names: [String] = directoryEntries(directory)
        return names.filter { $0.hasPrefix(".") && $0.hasSuffix(".upgrade-previous") }
    }

    /// The programs, and after install.sh or `make install` also the units, scripts and documents.
    private func targets(of package: StagedPackage) throws -> [(source: String, target: String)] {
        let files = FileManager.default
        let hasPrefix: Bool = directory.hasSuffix("/bin") && files.fileExists(atPath: prefix + "/lib/hivemind/files")
        var result: [(source: String, target: String)] = []
        // In this order `hivemind` comes last, as in install.sh.
        for path in try files.subpathsOfDirectory(atPath: package.prefix).sorted(by: >) {
            let source: String = "\(package.prefix)/\(path)"
            guard UpgradeFiles.size(of: source) != nil else { continue }
            if path.hasPrefix("bin/") {
                result.append((source, directory + path.dropFirst(3)))
            } else if hasPrefix, path.hasPrefix("lib/") || path.hasPrefix("share/") {
                // A Debian package has no list of its files, so `hivemind uninstall` would leave new ones behind.
                let target: String = "\(prefix)/\(path)"
                if package.view.format == .archive || files.fileExists(atPath: target) {
                    result.append((source, target))
                }
            }
        }
        return result
    }

    private var prefix: String { String(directory.dropLast("/bin".count)) }

    private func copy(_ source: String, to target: String) throws {
        let mask: mode_t = umask(0o022)
        defer { umask(mask) }
        try ensureDirectory(Self.folder(of: target), mode: 0o755)
        unlink(target)
        if source.hasSuffix(".service") {
            let program: String = directory.contains(" ") ? "\"\(directory)/hivemind\"" : directory + "/hivemind"
            let unit: String = try String(contentsOfFile: source, encoding: .utf8)
                .replacing("=/usr/local/bin/hivemind", with: "=" + program)
                .replacing("=/usr/bin/hivemind", with: "=" + program)
            try UpgradeFiles.write(Data(unit.utf8), to: target, at: 0)
        } else {
            try FileManager.default.copyItem(atPath: source, toPath: target)
        }
        let file: Int32 = open(target, O_RDONLY | O_CLOEXEC)
        defer { close(file) }
        guard file >= 0, fchmod(file, access(source, X_OK) == 0 ? 0o755 : 0o644) == 0, fsync(file) == 0 else {
            throw APIServerError.system("write", target, errno)
        }
    }

    private static func folder(of path: String) -> String {
        String(path.prefix(upTo: path.lastIndex(of: "/") ?? path.endIndex))
    }

    private static func hidden(_ path: String, _ suffix: String) -> String {
        let start: String.Index = path.lastIndex(of: "/").map { path.index(after: $0) } ?? path.startIndex
        return "\(path[..<start]).\(path[start...]).upgrade-\(suffix)"
    }

    private static func stamp(of path: String) -> String? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        return "\(status.st_ino) \(status.st_size) \(status.st_mtim.tv_sec).\(status.st_mtim.tv_nsec)"
    }
}
