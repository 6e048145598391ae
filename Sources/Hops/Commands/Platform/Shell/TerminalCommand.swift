// SPDX-License-Identifier: Apache-2.0
internal import APIModel
public import ArgumentParser
internal import BaseText
internal import Glibc
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal
internal import Model

public struct TerminalCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "terminal", abstract: "[internal] Open a shell in a temporary container of the cluster.",
        discussion: """
            The container has hops and an identity, so internal mode is on. It is deleted when the shell ends.
            `hops terminal -- COMMAND` runs a command instead, and exits with its exit code.
            """)
    @Option(help: "The container's role in its namespace.") var identity = Role.operator
    @Option("Environment variable to set; repeatable.", valueName: "name=value") var env: [String] = []
    @Option("Secret to mount in /run/secrets; repeatable.", valueName: "name") var secret: [String] = []
    @Option("Program of this machine to add; repeatable.", valueName: "name") var program: [String] = []
    @OptionGroup var options: ClusterOptions
    @Argument(parsing: .postTerminator, help: "The command to run (default: bash).") var command: [String] = []

    enum Role: String, CaseIterable, ExpressibleByArgument { case viewer, `operator` }

    /// Those that this machine has are added.
    private static let tools = """
        awk base64 basename cat chmod clear cp curl cut date dirname du env false find getent grep gzip head id jq less \
        ln ls mkdir mktemp mv rm sed seq sleep sort stty tail tar tee timeout touch tr true uniq wc which xargs
        """

    public init() {}

    public func run() throws {
        let variables = try variables()
        let platform = try options.platform()
        let cluster = try platform.requireCluster()
        guard try platform.identity().role != APIRole.viewer.rawValue else {
            throw HopsError(.denied, "a viewer may not start a terminal", hint: "use an operator's token")
        }
        let name = "hops-terminal-" + Files.randomName().prefix(8)
        var spec = ServiceSpec(name: name, image: try image(on: cluster), noNewPrivileges: true)
        spec.identity = identity == .viewer ? .viewer : .operator
        spec.labels[ServiceKind.label] = "terminal"
        spec.workingDirectory = "/tmp"
        let secrets = try Set(secret + credentials(on: platform)).sorted()
        spec.secrets = secrets.isEmpty ? nil : secrets.map { FileSpec(name: $0) }

        // Unlike the spec, the variables of a session are not stored, so viewers cannot read them.
        var environment = ["TERM": environmentValue("TERM") ?? "xterm"]
        environment["HOPS_PROJECT"] = platform.settings.project
        let program = ProgramSpec(
            command: command.isEmpty ? ["bash"] : ["sh", "-c", "exec \"$@\"", "hops terminal"] + command,
            terminal: LocalTerminal.isInteractive ? LocalTerminal.size : nil, hasInput: true,
            environment: environment.merging(variables) { $1 })
        let code = try TemporaryContainer(cluster: cluster, spec: spec).run(program)
        // A thread may still be reading standard input.
        _exit(code)
    }

    private func variables() throws -> [String: String] {
        var variables: [String: String] = [:]
        for text in env {
            let (name, given) = text.cut(at: "=")
            guard !name.isEmpty, let value = given ?? environmentValue(text) else {
                throw HopsError(
                    .invalid, "invalid --env `\(name)`", hint: "write NAME=VALUE, or a NAME that is set here")
            }
            guard variables.updateValue(value, forKey: name) == nil else {
                throw HopsError(.invalid, "--env sets `\(name)` more than once")
            }
        }
        return variables
    }

    /// The secrets of the namespace that hops looks for. A viewer cannot forward ports, so it needs the store's key.
    private func credentials(on platform: Platform) throws -> [String] {
        guard try platform.identity().without?.contains(.secret) != true else { return [] }
        let ofServices = ServiceKind.allCases.flatMap { kind in
            ["user", "password", "token"].map { "\(kind.rawValue)-\($0)" }
        }
        let (wanted, namespace) = (
            identity == .viewer ? [ClusterStore.readSecret] : ofServices, try platform.namespace()
        )
        return try platform.call(SecretAPI.list).items
            .filter { $0.namespace == namespace && wanted.contains($0.name) }.map(\.name)
    }

    private func image(on cluster: Cluster) throws -> String {
        var image = try Image("terminal")
        try image.addPrograms(["bash"] + Self.tools.splitBytes(at: " ").filter { Host.program($0) != nil })
        if Files.isDirectory("/lib/terminfo") { try image.addTree("/lib/terminfo", as: "/etc/terminfo") }
        image.addText("PS1='hops:\\w\\$ '\n", as: "/tmp/.bashrc")
        try image.addHops()
        try image.addPrograms(program)
        return try cluster.ensure(image) { bytes in
            if isatty(2) == 1 { Output.note("sending the terminal's image (\(byteSize(Double(bytes))))") }
        }
    }
}
