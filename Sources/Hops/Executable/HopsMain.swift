// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import CCrashReports
internal import Glibc
internal import HopsModel
internal import HopsPlatformCommands
internal import HopsTerminal

@main
enum HopsMain {
    static func main() {
        // `exit` would clean up OpenSSL while the threads of a client library still use it, which crashes them.
        quick_exit(run())
    }

    private static func run() -> Int32 {
        hm_crash_reports_start()
        // A closed pipe and a file size limit become errors of `write`.
        signal(SIGPIPE, SIG_IGN)
        signal(SIGXFSZ, SIG_IGN)
        GlobalOptions.setClientFactory(makeClient)
        let arguments = separatingSparkArguments(Array(CommandLine.arguments.dropFirst()))
        do {
            // The root command cannot declare this flag, because it would take `--version N` away from the verbs.
            if arguments.filter({ $0 != "--json" }) == ["--version"] {
                let output = try GlobalOptions.parse(arguments.filter { $0 == "--json" }).output
                try output.done(["version": hopsVersion], "hops \(hopsVersion)")
                return 0
            }
            var command = try RootCommand.parseAsRoot(arguments)
            try rejectRepeatedOptions(in: arguments, of: command)
            try command.run()
            return 0
        } catch let code as ExitCode {
            return code.rawValue
        } catch {
            let isUsage = RootCommand.exitCode(for: error) == .validationFailure
            // Help and completion scripts.
            if RootCommand.exitCode(for: error).isSuccess { RootCommand.exit(withError: error) }
            let message = RootCommand.message(for: error)
            let failure =
                isUsage
                ? HopsError(
                    .invalid, message.prefix(1).lowercased() + message.dropFirst(), hint: usageHint(for: arguments))
                : HopsError(wrapping: error)
            Output.report(failure)
            return failure.exitCode
        }
    }

    /// Suggests a command if the leading words name none.
    private static func usageHint(for arguments: [String]) -> String {
        var children = RootCommand.configuration.subcommands
        for word in arguments.prefix(while: { !$0.hasPrefix("-") }) where !children.isEmpty {
            guard
                let child = children.first(where: { $0._commandName == word || $0.configuration.aliases.contains(word) }
                )
            else {
                let names = children.filter { $0.configuration.shouldDisplay }.map { $0._commandName }
                return HopsError.hint(for: word, among: names) ?? "add --help to see the usage"
            }
            children = child.configuration.subcommands
        }
        return "add --help to see the usage"
    }

    /// ArgumentParser would keep the last value of an option that takes only one.
    private static func rejectRepeatedOptions(in arguments: [String], of command: any ParsableCommand) throws {
        let names = arguments.prefix { $0 != "--" }.filter { $0.hasPrefix("-") }.map {
            $0.drop { $0 == "-" }.prefix { $0 != "=" }
        }
        var seen: Set<Substring> = []
        for name in names where !seen.insert(name).inserted {
            if takesOneValue("_" + name.filter { $0 != "-" }, in: command) {
                throw HopsError(.invalid, "--\(name) is given more than once", hint: "give it only once")
            }
        }
    }

    private static func takesOneValue(_ property: String, in item: Any, depth: Int = 0) -> Bool {
        depth < 8
            && Mirror(reflecting: item).children.contains { child in
                let type = "\(type(of: child.value))"
                guard type.hasPrefix("Option<") else {
                    return takesOneValue(property, in: child.value, depth: depth + 1)
                }
                return child.label?.lowercased() == property && !type.hasPrefix("Option<Array<")
            }
    }
}
