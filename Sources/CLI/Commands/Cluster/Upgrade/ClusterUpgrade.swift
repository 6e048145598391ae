// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import ArgumentParser
internal import Console
internal import FeatureAPI
internal import Model
internal import Parse

package struct ClusterUpgrade: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "upgrade", abstract: "Upgrade all nodes, one at a time, without downtime.",
        discussion: """
            Tests the package on every node and saves a snapshot. Then restarts each
            daemon, the leader last, and waits until it is healthy. A node that fails rolls
            back, and the upgrade stops. Containers keep running. Run the command again to
            continue an upgrade that stopped.

            For a release folder, it verifies the signature and chooses the packages.
            `latest` is the folder that this machine was installed from.
            """,
        examples: "cluster upgrade latest", "cluster upgrade https://example.com/hivemind --dry-run",
        "cluster upgrade hivemind_0.4.1_amd64.deb hivemind_0.4.1_arm64.deb")

    @Argument(
        help: ArgumentHelp(
            "`latest`, or the path or URL of a release folder or of one package per architecture.", valueName: "package"
        ),
        completion: .file())
    var packages: [String]
    @Option(
        name: [.customLong("sha256"), .customLong("checksum")],
        help: ArgumentHelp(
            "Expected SHA-256 checksum; one per package (default: from PACKAGE.sha256 or SHA256SUMS).",
            valueName: "hex"))
    var checksums: [String] = []
    @Option(
        "Public key that must have signed the release (HIVEMIND_RELEASE_KEY; default: the installed one).",
        valueName: "file", completion: .file())
    var key: String?
    @Option("Time for each new daemon to become healthy.", valueName: "duration")
    var timeout: String = "30s"
    @Flag(help: "Test the package on every node, without upgrading.")
    var dryRun: Bool = false
    @Flag(name: .yes, help: .skipPrompt) var yes: Bool = false
    @OptionGroup var global: GlobalOptions

    package init() {}

    package func run() async throws {
        let output: Output = try global.result()
        let milliseconds: Int64 = try DurationParser.milliseconds(timeout, flag: "--timeout")
        guard UpgradeLock.timeoutRange.contains(milliseconds) else {
            throw CLIError.usage("--timeout must be between 1s and 10m", hint: "for example --timeout 2m")
        }
        guard packages.count <= UpgradePackage.countMax else {
            throw CLIError.usage(
                "an upgrade can have at most \(UpgradePackage.countMax) packages", hint: "pass one per architecture")
        }
        guard checksums.isEmpty || checksums.count == packages.count else {
            throw CLIError.usage(
                "got \(plural(checksums.count, "checksum")) for \(plural(packages.count, "package"))",
                hint: "pass --sha256 once for each package, in the same order")
        }
        let key: ReleaseKey? = try ReleaseKey.find(key, output.terminal)
        // With a checksum, any URL names a package.
        let folder: String? =
            packages.count == 1 && checksums.isEmpty
            ? try SignedRelease.folder(named: packages[0], output.terminal) : nil
        if folder != nil, key == nil {
            throw CLIError.usage(
                "cannot verify the release: this program was not installed from a release, so it has no key",
                hint: "pass the publisher's key with --key FILE, or a package with --sha256 HEX")
        }
        // An upgrade deletes nothing, so a script needs no --yes.
        if !dryRun, output.terminal.canAsk { try output.terminal.confirm("upgrade all nodes", yes: yes) }
        let lock = UpgradeLock(
            id: String(UInt64.random(in: 0...UInt64.max), radix: 36), timeoutMilliseconds: milliseconds)
        let (client, sources, checksums, dryRun) = (global.client().silent, packages, checksums, dryRun)
        let result = try await output.terminal.wait(
            interrupted: "the upgrade was interrupted; a node that is restarting still finishes or rolls back",
            hint: "run the command again to continue"
        ) {
            var files: [PackageFile] = []
            defer { for file in files { file.deleteDownload() } }
            if let folder, let key {
                let release: SignedRelease = try await SignedRelease(folder, key: key)
                let view: UpgradeView = try await UpgradeRun(client: client, output: output, lock: lock, files: [])
                    .status()
                for name in try release.list.packages(for: view) {
                    files.append(try await PackageFile(name, of: release, output))
                }
            } else {
                for (index, source) in sources.enumerated() {
                    let checksum: String? = checksums.isEmpty ? nil : checksums[index]
                    files.append(try await PackageFile(source, checksum: checksum, key: key, output))
                }
            }
            return try await UpgradeRun(client: client, output: output, lock: lock, files: files)
                .perform(isDryRun: dryRun)
        }
        try output.show(encoding: result, names: result.nodes.map(\.name)) { _ in result.text }
        if dryRun { output.note("dry run: nothing was changed") } else { output.next("node ls") }
    }
}

extension UpgradeResult {
    fileprivate var text: String {
        let lines: [String] = nodes.map { (node: Node) -> String in
            let change: String = "`\(node.name)` from \(node.previousVersion) to \(node.version)\n"
            return switch node.status {
            case .planned: "would upgrade " + change
            case .upgraded: "upgraded " + change
            case .unchanged: "`\(node.name)` already runs this package (\(node.version))\n"
            }
        }
        return lines.joined() + (dryRun ? "" : "the feature level is \(featureLevel)\n")
    }
}
