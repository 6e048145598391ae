// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct ConfigSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "set", abstract: "Create or update a config.",
        discussion: """
            The contents come from an argument, a file or standard input.

            Apps that use the config are updated immediately, one task at a time. If an app
            becomes unhealthy, it rolls back to the previous version and the command exits
            with code 8.

            Every write gives the config a new version ID, which `config ls` shows. The ID
            increases with each write, but it is not a count of versions.
            """,
        examples: "config set greeting hello", "config set nginx/site.conf --file site.conf",
        "config set greeting <greeting.txt", "config set greeting bye --if-version 42")

    @OptionGroup var config: NameArgument
    @Argument(help: "Contents of the config, or - to read them from standard input.")
    var value: String?
    @Option("Read the contents from a file.", valueName: "path", short: "f", completion: .file())
    var file: String?
    @Option("Update the config only if its version ID still has this value (see `config ls`).", valueName: "version")
    var ifVersion: UInt64?
    @Flag(help: "Fail if the config already exists.")
    var createOnly = false
    @OptionGroup var wait: WaitOptions
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let started = Terminal.current.elapsed(), timeout = try wait.limit()
        let (client, output) = try global.connect(scope)
        let (name, data) = try content(output.terminal)
        do throws(Problem) { try Validation.configData(data) } catch { throw CLIError(error) }
        var headers: [String: String] = [:]
        if let ifVersion { headers["If-Match"] = "\"\(ifVersion)\"" }
        if createOnly { headers["If-None-Match"] = "*" }
        guard headers.count < 2 else {
            throw CLIError.usage("cannot use --if-version with --create-only", hint: "use only one of them")
        }
        let answer = try await client.call(ConfigAPI.put, name, body: PutConfigRequest(data: data), headers: headers)
        if let operation = answer.operation, !wait.isNotWaiting {
            let config = answer.value
            let watch = NewVersionWatch(
                client: client, output: output, timeout: timeout, started: started, kind: "config")
            for app in try await watch.apps(with: config.version, in: config.namespace, operation) {
                try await watch.follow(app, config.version)
            }
        }
        let verb: String = answer.value.created == true ? "created" : "updated"
        try output.report(answer, name: name, "config `\(name)` \(verb) (version ID \(answer.value.version))")
        output.next("config get \(name)")
    }

    private func content(_ terminal: Terminal) throws -> (name: String, data: String) {
        var value = value
        var name = config.name
        if let option = config.nameOption {
            // With --name the only word is the value.
            if value == nil {
                value = config.name
            } else if name != option {
                throw CLIError.usage("two different config names specified", hint: "specify the name only once")
            }
            name = option
        }
        guard let name, !name.isEmpty else {
            throw CLIError.usage("no config name specified", hint: "specify NAME VALUE, or NAME --file PATH")
        }
        if let file {
            guard value == nil else {
                throw CLIError.usage("cannot use both a value and --file", hint: "use only one of them")
            }
            return (name, try text(InputSource(argument: file), terminal))
        }
        if let value, value != "-" { return (name, value) }
        guard value == "-" || !terminal.isInputTTY else {
            throw CLIError.usage("no value specified", hint: "specify a value, --file PATH, or - for standard input")
        }
        let data = try text(.standardInput, terminal)
        // A script whose input is closed did not mean to empty it.
        guard value == "-" || !data.isEmpty else {
            throw CLIError.usage(
                "no value specified, and standard input is empty",
                hint: "specify a value, --file PATH, or '' for an empty config")
        }
        return (name, data)
    }

    private func text(_ source: InputSource, _ terminal: Terminal) throws -> String {
        let bytes = try terminal.readFile(source, for: "a config", bytesMax: Validation.configBytesMax)
        guard let text = String(validating: bytes, as: UTF8.self) else {
            throw CLIError(
                .general, "\(source.name) is not UTF-8 text", hint: "encode it as text, for example with base64")
        }
        return text
    }
}
