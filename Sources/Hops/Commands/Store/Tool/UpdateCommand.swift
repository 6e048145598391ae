// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import BaseText
internal import HopsFiles
internal import HopsModel
public import HopsTerminal
internal import Programs

/// Performs `hops update --check`. The executable supplies it, because only it knows all verbs.
public protocol GapCheck: SendableMetatype {
    static func checkGaps(_ global: GlobalOptions) throws
}

public struct UpdateCommand<Features: GapCheck>: ParsableCommand {
    public static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "update", abstract: "Update hops from a signed release.",
            discussion: """
                It verifies the signature first, and rejects an older version.
                Without a release folder, it shows how to update this installation.
                """)
    }
    @Argument(
        help: .init(
            "Path or URL of a release folder (HIVEMIND_RELEASE_URL; default: the one that hops was installed from).",
            valueName: "release"))
    var release: String?
    @Option(
        "Public key that must have signed the release (HIVEMIND_RELEASE_KEY; default: the installed one).",
        valueName: "file")
    var key: String?
    @Flag(help: "Show the release's version, and change nothing.") var dryRun = false
    @Flag(help: "[internal] Compare the verbs with what the cluster offers, and list the gaps.") var check = false
    @OptionGroup var global: GlobalOptions

    public init() {}

    public func run() throws {
        guard !check else { return try Features.checkGaps(global) }
        let installation = Installation(program: try Files.resolve("/proc/self/exe"))
        if let folder = release ?? installation.usualRelease {
            try update(installation, from: folder)
            if global.json { try global.output.json(try installation.refreshed()) }
            return
        }
        guard !global.json else { return try global.output.json(installation) }
        try global.output.details([
            ("Version", installation.version), ("Program", installation.program),
            ("Installed from", installation.source),
        ])
        let start =
            installation.source == "source" ? "To update it, run:" : "To update it, get the newer release and run:"
        try global.output.line("\n\(start)\n  \(installation.command.printable)")
    }

    /// The package contains the release's install script, which verifies and installs.
    private func update(_ installation: Installation, from folder: String) throws {
        guard let prefix = installation.prefix, Files.isRegular(installation.installer) else {
            throw HopsError(
                .conflict, "cannot replace `\(installation.program)`, which is not part of a package",
                hint: "run: \(installation.command)")
        }
        var words = ["env", "PREFIX=\(prefix)/", "sh", installation.installer, "--update", "--from", folder, "hops"]
        if !installation.isPackaged { words.append("--archive") }
        if let key { words += ["--key", key] }
        if dryRun { words.append("--dry-run") }
        let start = ProgramStart.command(words, files: global.json ? [1: .open(2)] : [:])
        let status: Int32
        do { status = ProgramStart.wait(for: try start.begin()) } catch {
            throw Files.error("start the install script", number: error.number)
        }
        // The script has printed the error.
        guard status == 0 else { throw ExitCode.failure }
    }
}

private struct Installation: Encodable {
    private(set) var version = hopsVersion
    let program: String
    let source: String
    let command: String

    var isPackaged: Bool { source == "Debian package" }
    var installer: String { Files.parent(program) + "/install-release" }
    var prefix: String? {
        let end = "/lib/hivemind-hops/hops"
        return program.hasByteSuffix(end) ? String(program.dropLast(end.count)) : nil
    }

    /// The install script stores the address that it installed from.
    var usualRelease: String? {
        guard let prefix else { return nil }
        if let address = environmentValue("HIVEMIND_RELEASE_URL") { return address }
        let file = (["/usr", "/usr/local"].contains(prefix) ? "" : prefix) + "/etc/hivemind/release-url"
        return (try? Files.text(file))?.splitBytes(at: "\n").first
    }

    /// With the version of the program that is installed now.
    func refreshed() throws -> Installation {
        let outcome = try ProgramStart(program, ["--version"]).run(bytesMax: 256, within: .seconds(30))
        guard let outcome, outcome.status == 0, let last = outcome.text.split(whereSeparator: \.isWhitespace).last
        else {
            throw HopsError(.failed, "`\(program)` does not run after the update", hint: "install hops again")
        }
        var result = self
        result.version = String(last)
        return result
    }

    init(program: String) {
        self.program = program
        let packaged = (try? Files.text("/var/lib/dpkg/info/hivemind-hops.list"))?.splitBytes(at: "\n") ?? []
        let ancestors = Array(sequence(first: Files.parent(program)) { $0 == "/" ? nil : Files.parent($0) })
        if packaged.contains(program) {
            (source, command) = ("Debian package", "apt install ./hivemind-hops_VERSION_ARCH.deb")
        } else if let checkout = ancestors.first(where: { Files.isDirectory($0 + "/Sources/Hops") }) {
            (source, command) = ("source", "cd \(checkout.singleQuoted) && git pull && make build")
        } else {
            let name = "hivemind-hops-VERSION-linux-ARCH"
            let prefix = program.hasByteSuffix("/lib/hivemind-hops/hops") ? "PREFIX=\(ancestors[2].singleQuoted) " : ""
            (source, command) = ("archive", "tar xf \(name).tar.gz && \(prefix)\(name)/install.sh")
        }
    }
}
