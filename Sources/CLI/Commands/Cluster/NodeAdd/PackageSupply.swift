// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model

struct PackageOptions: ParsableArguments {
    @Option(
        name: .customLong("package"),
        help: ArgumentHelp(
            "Path or URL of a signed release folder, or of a .deb or .tar.gz package. Repeat it for each architecture.",
            valueName: "file"),
        completion: .file())
    var files: [String] = []
    @Option(
        name: .customLong("sha256"),
        help: ArgumentHelp("Checksum of the package (default: the one in FILE.sha256 or SHA256SUMS).", valueName: "hex")
    )
    var checksums: [String] = []

    func validate() throws {
        guard !checksums.isEmpty, checksums.count != files.count else { return }
        throw ValidationError(
            files.isEmpty ? "--sha256 needs --package" : "pass --sha256 once for each package, in the same order")
    }
}

/// Finds the verified package for each machine. A file is downloaded once, however many machines need it.
struct PackageSupply {
    private let output: Output
    private let prefersRelease: Bool
    private var files: [String: PackageFile] = [:]
    /// The files or the folder of `--package`.
    private var given: [PackageFile] = []
    private var folder: String?
    private var release: SignedRelease?

    /// - Parameter prefersRelease: without `--package`, use the release that this program came from, even if the
    ///   programs of a node are here. A copy of those has the version of the cluster that they run.
    init(_ options: PackageOptions, prefersRelease: Bool, _ output: Output) async throws {
        self.output = output
        self.prefersRelease = prefersRelease
        // With a checksum, any URL names a package.
        if options.files.count == 1, options.checksums.isEmpty {
            folder = try SignedRelease.folder(named: options.files[0], output.terminal)
        }
        do {
            for (index, path) in options.files.enumerated() where folder == nil {
                let key: ReleaseKey? = try ReleaseKey.find(nil, output.terminal)
                let file = try await PackageFile(
                    path, checksum: options.checksums.dropFirst(index).first, key: key, output)
                given.append(file)
                _ = try InstallSource(package: file.path, name: file.name)
            }
        } catch {
            deleteDownloads()
            throw error
        }
    }

    func deleteDownloads() { for file in given + files.values { file.deleteDownload() } }

    mutating func source(for machine: Machine) async throws -> InstallSource {
        let sources: [Result<InstallSource, any Error>] = given.map { file in
            Result { try Self.source(file, for: machine) }
        }
        if let first = sources.first { return try sources.lazy.compactMap { try? $0.get() }.first ?? first.get() }
        if let folder { return try await source(in: folder, for: machine) }
        let copy = Result { try InstallSource(for: machine.facts.architecture) }
        if case .success(let source) = copy, !prefersRelease { return source }
        guard let origin = try SignedRelease.origin(output.terminal) else { return try copy.get() }
        return try await source(in: origin, for: machine)
    }

    /// The machine checks the contents later. The name lets a dry run find the usual mistakes.
    private static func source(_ file: PackageFile, for machine: Machine) throws -> InstallSource {
        let source = try InstallSource(package: file.path, name: file.name)
        let isDeb: Bool = source.kind == "deb"
        let own: String = NodePlatform.architecture(named: machine.facts.architecture)
        if let label = ReleaseList.label(of: file.name, isDeb: isDeb), label.architecture != own {
            throw CLIError(
                .general, "\(machine.destination) is \(own), but `\(file.name)` is for \(label.architecture)",
                hint: "add a --package for \(own), or pass a release folder")
        }
        guard !isDeb || machine.facts.hasApt else {
            throw CLIError(
                .general, "\(machine.destination): cannot install a .deb file without apt-get",
                hint: "pass the .tar.gz package")
        }
        return source
    }

    private mutating func source(in folder: String, for machine: Machine) async throws -> InstallSource {
        let release: SignedRelease = try await opened(folder)
        let architecture: String = NodePlatform.architecture(named: machine.facts.architecture)
        guard let newest = release.list.newest(for: architecture, isDeb: machine.facts.hasApt) else {
            throw CLIError(
                .conflict, "the release has no package for \(machine.destination), which is \(architecture)",
                hint: "build one with `make package ARCH=\(architecture)`, and pass it with --package FILE")
        }
        // The signature of an old release stays valid when a server offers it again.
        guard !UpgradePlan.isDowngrade(from: BuildInfo.version, to: newest.version) else {
            throw CLIError(
                .conflict, "the release has version \(newest.version), which is older than \(BuildInfo.version) here",
                hint: "check the release's address, or pass a package with --package FILE")
        }
        let file: PackageFile
        if let known = files[newest.name] {
            file = known
        } else {
            file = try await PackageFile(newest.name, of: release, output)
        }
        files[newest.name] = file
        return try InstallSource(package: file.path, name: file.name)
    }

    private mutating func opened(_ folder: String) async throws -> SignedRelease {
        if let release { return release }
        guard let key = try ReleaseKey.find(nil, output.terminal) else {
            throw CLIError.usage(
                "cannot verify the release: this program was not installed from a release, so it has no key",
                hint: "set HIVEMIND_RELEASE_KEY to the publisher's key, or pass a package with --package FILE")
        }
        let verified = try await SignedRelease(folder, key: key)
        release = verified
        return verified
    }
}
