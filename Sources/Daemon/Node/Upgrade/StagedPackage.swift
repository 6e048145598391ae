// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Model

/// A package that is verified and unpacked on this node.
struct StagedPackage: Codable, Sendable {
    var view: UpgradePackage
    var file: String
    /// The unpacked folder that contains `bin`.
    var prefix: String

    var daemon: String { prefix + "/bin/hivemindd" }

    private static let hint: String = "use hivemind_VERSION_ARCH.deb or hivemind-VERSION-linux-ARCH.tar.gz"

    /// Blocks. Runs nothing of the package, which may be for another architecture.
    init(unpacking file: String, sha256: String, level: FeatureLevel) throws {
        let actual: String = try UpgradeFiles.sha256(of: file)
        guard actual == sha256 else {
            throw Problem(
                .badRequest, "checksum mismatch: expected \(sha256), but the package has \(actual)",
                hint: "download or copy the package again")
        }
        let root: String = file + ".files"
        try UpgradeFiles.remove(root)
        try ensureDirectory(root, mode: 0o700)
        self.file = file
        (view, prefix) = try Self.unpack(file, into: root, sha256: sha256)
        // Through a link, the tests would run programs from elsewhere, and nothing would be installed.
        for folder in [prefix, prefix + "/bin"]
        where (try? FileManager.default.destinationOfSymbolicLink(atPath: folder)) != nil {
            let name: String = Validation.shown(String(folder.split(separator: "/").last ?? ""))
            throw Problem(.badRequest, "not a Hivemind package: \(name) is a symbolic link", hint: Self.hint)
        }
        if let version = view.version { try UpgradePlan.check(version: version, against: level) }
        if UpgradeFiles.size(of: daemon) != nil, let built = try Self.architecture(of: daemon) {
            if let declared = view.architecture, declared != built {
                throw Problem(
                    .badRequest, "the package declares the architecture \(declared), but its daemon is for \(built)",
                    hint: Self.hint)
            }
            view.architecture = built
        }
        // Another architecture is the more useful error, and the nodes that have it check the rest.
        guard view.architecture ?? NodePlatform.ownArchitecture == NodePlatform.ownArchitecture else { return }
        for name in ["hivemindd", "hivemind", "hivemind-log"]
        where UpgradeFiles.size(of: "\(prefix)/bin/\(name)") == nil {
            throw Problem(.badRequest, "not a Hivemind package for nodes: `\(name)` is missing", hint: Self.hint)
        }
    }

    private static func unpack(_ file: String, into root: String, sha256: String) throws -> (UpgradePackage, String) {
        let magic: [UInt8] = try UpgradeFiles.bytes(of: file, at: 0, count: 8)
        let isDeb: Bool = magic.starts(with: "!<arch>\n".utf8)
        guard isDeb || magic.starts(with: [0x1f, 0x8b]) else {
            throw Problem(.badRequest, "not a Hivemind package: expected a .deb or .tar.gz file", hint: hint)
        }
        var view = UpgradePackage(sha256: sha256, format: isDeb ? .deb : .archive, version: nil, architecture: nil)
        var words: [String] = []
        do {
            if isDeb {
                try HostTool.run("dpkg-deb", ["--extract", file, root])
                let format: String = "${Package} ${Version} ${Architecture}"
                words = try HostTool.run("dpkg-deb", ["--show", "--showformat", format, file])
                    .split(separator: " ").map { String($0) }
            } else {
                try HostTool.run("tar", ["-xzf", file, "--no-same-owner", "-C", root])
            }
        } catch {
            throw Problem(
                .badRequest, "cannot unpack the package, which may be truncated or damaged: \(error.detail)",
                hint: "download or copy the package again")
        }
        if isDeb {
            guard words.count == 3, words[0] == "hivemind" else {
                let name: String = Validation.shown(words.first ?? "")
                throw Problem(.badRequest, "not a Hivemind package for nodes: its name is \(name)", hint: hint)
            }
            (view.version, view.architecture) = (version(words[1]), words[2])
            return (view, root + "/usr")
        }
        let names: [String] = try FileManager.default.contentsOfDirectory(atPath: root)
        guard names.count == 1, names[0] != "bin" else { return (view, root) }
        if let named = Self.label(ofFolder: names[0]) {
            view.version = named.version
            view.architecture = named.architecture
        }
        return (view, "\(root)/\(names[0])")
    }

    /// Reads `hivemind-VERSION-linux-ARCH`; nil for another name.
    static func label(ofFolder name: String) -> (version: String?, architecture: String)? {
        let halves: [Substring] = name.split(separator: "-linux-")
        guard halves.count == 2, halves[0].hasPrefix("hivemind-") else { return nil }
        let release: String? = version(halves[0].dropFirst("hivemind-".count))
        return (version: release, architecture: NodePlatform.architecture(named: String(halves[1])))
    }

    /// Nil if the text is not a version.
    static func version(_ text: some StringProtocol) -> String? {
        let isPlain: Bool = text.allSatisfy { $0.isASCIIAlphanumeric(or: ".-+~") }
        return isPlain && text.count <= 64 && text.first?.isNumber == true ? String(text) : nil
    }

    /// From the ELF header; nil for a script.
    static func architecture(of program: String) throws -> String? {
        let header: [UInt8] = try UpgradeFiles.bytes(of: program, at: 0, count: 20)
        guard header.count == 20, header.starts(with: "\u{7f}ELF".utf8) else { return nil }
        let machine: Int = Int(header[18]) | Int(header[19]) << 8
        return [62: "amd64", 183: "arm64"][machine] ?? "ELF machine \(machine)"
    }
}
