// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import BaseText
internal import HopsFiles
internal import HopsModel
public import HopsTerminal

/// Performs `hops update --check`. The executable supplies it, because only it knows all verbs.
public protocol GapCheck: SendableMetatype {
    static func checkGaps(_ global: GlobalOptions) throws
}

public struct UpdateCommand<Features: GapCheck>: ParsableCommand {
    public static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "update", abstract: "Show how to update this installation of hops.",
            discussion: "It downloads nothing and replaces no program.")
    }
    @Flag(help: "[internal] Compare the verbs with what the cluster offers, and list the gaps.") var check = false
    @OptionGroup var global: GlobalOptions

    public init() {}

    public func run() throws {
        guard !check else { return try Features.checkGaps(global) }
        let installation = Installation(program: try Files.resolve("/proc/self/exe"))
        guard !global.json else { return try global.output.json(installation) }
        try global.output.details([
            ("Version", installation.version), ("Program", installation.program),
            ("Installed from", installation.source),
        ])
        let start =
            installation.source == "source" ? "To update it, run:" : "To update it, get the newer release and run:"
        try global.output.line("\n\(start)\n  \(installation.command.printable)")
    }
}

private struct Installation: Encodable {
    let version = hopsVersion
    let program: String
    let source: String
    let command: String

    init(program: String) {
        func quoted(_ path: String) -> String { "'" + path.replacingBytes("'", with: "'\\''") + "'" }
        self.program = program
        let packaged = (try? Files.text("/var/lib/dpkg/info/hivemind-hops.list"))?.splitBytes(at: "\n") ?? []
        let ancestors = Array(sequence(first: Files.parent(program)) { $0 == "/" ? nil : Files.parent($0) })
        if packaged.contains(program) {
            (source, command) = ("Debian package", "apt install ./hivemind-hops_VERSION_ARCH.deb")
        } else if let checkout = ancestors.first(where: { Files.isDirectory($0 + "/Sources/Hops") }) {
            (source, command) = ("source", "cd \(quoted(checkout)) && git pull && make build")
        } else {
            let name = "hivemind-hops-VERSION-linux-ARCH"
            let prefix = program.hasByteSuffix("/lib/hivemind-hops/hops") ? "PREFIX=\(quoted(ancestors[2])) " : ""
            (source, command) = ("archive", "tar xf \(name).tar.gz && \(prefix)\(name)/install.sh")
        }
    }
}
