// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model
internal import Parse

package struct RunCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "run", abstract: "Run a one-off container.",
        discussion: """
            Accepts the flags of `hivemind app deploy` before the image. Shows the
            container's output and exits with its exit code. The container stops when this
            command exits. With -d, it runs in the background, and `hivemind logs` shows
            its output. With -dit, it keeps a terminal for `hivemind attach`. Without --rm,
            it stays in the list of apps after it exits.
            """,
        examples: "run --rm busybox:1.36 -- echo hello", "run --rm -it --volume data:/data debian:12 -- bash",
        "run -d --name backup --volume data:/data:ro registry:5000/backup:3")

    @Flag(name: .customLong("rm"), help: "Remove the container and its app when the container exits.")
    var isRemoved = false
    @Flag("Pass standard input to the container.", short: "i")
    var interactive = false
    @Flag("Allocate a terminal (TTY).", short: "t")
    var tty = false
    @Option(help: "Name of the app to create (default: generated from the image name).")
    package var name: String?
    @Option("When to pull the image (default: always).", valueName: "when") var pull: PullPolicy?
    @OptionGroup(title: "Service options") package var service: ServiceOptions
    @OptionGroup(visibility: .hidden) var docker: DockerOptions
    @OptionGroup(title: "Service options") package var health: HealthOptions
    @OptionGroup(title: "Advanced options") var container: ContainerFlags
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption
    @Argument(
        parsing: .captureForPassthrough,
        help: "The image, followed by an optional command and arguments that override the image's command.")
    package var words: [String] = []

    package init() {}

    package func run() async throws {
        let terminal = Terminal.current
        if CommandWords.asksForHelp(words) { throw CleanExit.helpRequest(self) }
        // With `--image` there are none but the command's.
        if self.service.image == nil, let words = CommandWords.inOrder(words, terminal.arguments) {
            return try await Self.asyncParse(words).run()
        }
        var (image, command) = CommandWords.split(words)
        var service = ServiceFlags(options: service, docker: docker, health: health, container: container)
        if let named = service.image {
            // `run --image busybox -- echo`: all words are the command's.
            command = words.first == "--" ? Array(words.dropFirst()) : words
            image = named
        }
        guard let image, image != "--" else {
            throw CLIError.usage(
                "no image specified", hint: "add an image, such as `hivemind run --rm busybox:1.36 -- echo hello`")
        }
        // A flag that is none of this verb's is taken for its first word.
        guard !image.hasPrefix("-") else {
            let advice = DockerOptions.advice(image)
            throw CLIError.usage(
                advice.map { "\(image): \($0.why)" } ?? "unknown option `\(image)`",
                hint: advice?.hint ?? "see `hivemind run --help`")
        }
        service.image = image
        let isDetached = docker.detach
        let name = name ?? SingleRun.name(like: image)
        let client = global.client(scope)
        var spec = try await service.checkingNetworks(client).spec(name: name, command: command, terminal: terminal)
        spec.restart = service.restart ?? .no
        guard !isRemoved || spec.restart != .always else {
            throw CLIError.usage(
                "cannot use --rm with --restart always, because the container would never be removed",
                hint: "remove one of the two flags")
        }
        let run = SingleRun(client: client, terminal: terminal, app: name, isRemoved: isRemoved, pull: pull)
        if isDetached {
            // Without -t as well: what is logged has an input by a terminal alone.
            if interactive || tty { spec.attach = .console }
            let output = try global.result(scope)
            try await run.begin(spec)
            let made = ["name": name, "namespace": run.client.namespace ?? ObjectKey.defaultNamespace]
            try output.show(encoding: made, names: [name]) { _ in "\(name)\n" }
            try await run.started()
            if spec.attach != nil { output.next("attach \(name)") }
            return
        }
        let program = ProgramRun(
            client: run.client, terminal: terminal, isInteractive: interactive, wantsTerminal: tty)
        spec.attach = program.hasTerminal ? .terminal : .pipes
        try await run.toItsEnd(spec, program).asExitCode()
    }
}
