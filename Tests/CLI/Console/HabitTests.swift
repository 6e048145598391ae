// SPDX-License-Identifier: Apache-2.0
import APIClient
import ArgumentParser
import DaemonVerbs
import Expectations
import Testing

@testable import RootCommand

/// Every command uses one verb and one flag for each idea. The CLI reference lists them.
struct HabitTests {
    private struct Command {
        var path: String
        var names: [String]
        /// Only those in the help, each with the rest of its line.
        var flags: [String: String] = [:]

        init(_ path: [String], _ type: any ParsableCommand.Type) {
            self.path = path.joined(separator: " ")
            names = [type._commandName] + type.configuration.aliases
            let lines = type.helpMessage(columns: 1_000).split(separator: "\n").drop { !$0.hasPrefix("USAGE:") }
            for line in lines where line.hasPrefix("  -") {
                let words = line.split { " ,/".contains($0) }
                for name in words.prefix(while: { $0.hasPrefix("-") }) { flags[String(name)] = String(line) }
            }
        }
    }

    private static let commands: [Command] = HelpTests.commands(Hivemind.self, []).dropFirst()
        .filter { $0.type.configuration.shouldDisplay }.map { Command($0.path, $0.type) }

    /// Other names for `create`, `ls`, `info`, `rm` and `--off`.
    private static let rejectedVerbs: Set<String> = [
        "add", "new", "define", "register", "get", "show", "describe", "view", "remove", "del", "destroy", "drop",
        "undefine", "unregister", "enable", "disable", "unlink", "unset",
    ]
    private static let verbExceptions: Set<String> = [
        // As in Docker, Helm and kubectl.
        "context show", "helm get", "resource get",
        // It prints a value that `info` must never reveal.
        "cluster recovery-code show",
        // It prints the contents, and it installs and joins a machine.
        "config get", "node add",
        // `add` is a documented second name of these, so it stays visible.
        "notify create", "route create", "template source create",
    ]
    /// Nouns are singular: a plural is a list that should be `NOUN ls`.
    private static let pluralExceptions: Set<String> = [
        "ls", "ps", "logs", "stats", "metrics", "events", "status", "set-status", "set-address", "set-public-address",
        "ls-files", "certs",
        "risks",
        "stop-containers", "trusted-proxies",
    ]

    @Test func `verbs have the usual names`() {
        for command in Self.commands {
            #expect(
                Self.rejectedVerbs.isDisjoint(with: command.names) || Self.verbExceptions.contains(command.path),
                "\(command.path): use create, set, ls, info, rm or --off")
            #expect(
                !command.names[0].hasSuffix("s") || Self.pluralExceptions.contains(command.names[0]),
                "\(command.path): use NOUN ls")
        }
    }

    @Test(arguments: [["ls", "list"], ["info", "inspect"], ["rm", "delete"]])
    func `a verb has both of its names, and the short one first`(pair: [String]) {
        for command in Self.commands where command.path.contains(" ") && command.names.contains(where: pair.contains) {
            #expect(pair.allSatisfy(command.names.contains), "\(command.path): add the alias")
            #expect(
                command.names[0] != pair[1] || ["helm list", "volume delete"].contains(command.path), "\(command.path)")
        }
    }

    @Test func `flags have the usual names`() {
        let usual: [String: String] = [
            "interval": "--every", "refresh": "--every", "period": "--every", "frequency": "--every",
            "cron": "--schedule",
            "ca": "--ca-file", "cacert": "--ca-file", "disable": "--off", "disabled": "--off",
            "partly": "--skip-unsupported",
        ]
        // Docker's flags, and keys of the daemon's configuration file.
        let exceptions: Set<String> = [
            "--health-interval", "--health-start-period", "--compare-interval", "--snapshot-interval", "--registry-ca",
        ]
        for command in Self.commands {
            for (flag, line) in command.flags where !exceptions.contains(flag) {
                let better = flag.split(separator: "-").last.flatMap { usual[String($0)] }
                expectEqual(better, nil, "\(command.path) \(flag): use \(better ?? "")")
                let isTime = line.contains("<time>") || line.contains("<duration>")
                #expect(flag != "--limit" || !isTime, "\(command.path): use --timeout")
                #expect(flag != "--every" || isTime, "\(command.path): --every takes a duration")
            }
        }
    }

    @Test func `a secret can come from a file and from standard input`() {
        for command in Self.commands {
            for flag in command.flags.keys where flag != "--no-stdin" {
                let name = flag.replacing("-file", with: "").replacing("-stdin", with: "")
                let isSecret = ["password", "passphrase", "token", "secret", "credentials", "code", "headers"].contains
                {
                    name.hasSuffix($0)
                }
                guard
                    flag.hasSuffix("-stdin") || isSecret && flag.hasSuffix("-file")
                        || ["--token", "--password"].contains(flag)
                else { continue }
                #expect(
                    command.flags["\(name)-file"] != nil && command.flags["\(name)-stdin"] != nil,
                    "\(command.path) \(flag)")
            }
        }
    }

    @Test(arguments: [["hmj_0"], ["--token-stdin"], ["--token-file", "token"]])
    func `a join token comes from exactly one source`(source: [String]) async {
        let daemon = FakeDaemon()
        let options = FakeTerminal.Options(files: ["token": "hmj_0\r\n"], input: " hmj_0\n")
        let twice = await hivemind(["cluster", "join", "hmj_1"] + source, daemon: daemon, options: options)
        #expect(twice.status == 2 && daemon.requests.isEmpty, "\(twice)")
        _ = await hivemind(["cluster", "join"] + source, daemon: daemon, options: options)
        let bodies = daemon.requests.map { request -> String in
            guard case .bytes(let bytes) = request.body else { return "" }
            return String(decoding: bytes, as: UTF8.self)
        }
        #expect(bodies.contains { $0.contains("\"hmj_0\"") }, "\(bodies)")
    }

    @Test func `a join token that a user types is not shown`() async {
        let daemon = FakeDaemon()
        let options = FakeTerminal.Options(isTTY: true, secret: "hmj_0")
        let result = await hivemind(["cluster", "join", "--token-stdin"], daemon: daemon, options: options)
        let bodies = daemon.requests.map { request -> String in
            guard case .bytes(let bytes) = request.body else { return "" }
            return String(decoding: bytes, as: UTF8.self)
        }
        #expect(result.err.contains("token: "), "\(result)")
        #expect(bodies.contains { $0.contains("\"hmj_0\"") }, "\(bodies)")
    }

    @Test func `a setting can be turned off, and a backup takes both kinds of period`() {
        let paths = Set(Self.commands.map(\.path))
        for command in Self.commands {
            let noun = command.path.split(separator: " ").dropLast().joined(separator: " ")
            let repeats = command.flags["--every"] != nil || command.flags["--schedule"] != nil
            // Objects are deleted with `rm`, and the cluster itself cannot be turned off.
            let isObject = paths.contains("\(noun) rm") && ["set", "create"].contains(command.names[0])
            if repeats || command.names[0] == "set", !isObject, command.path != "cluster set" {
                #expect(command.flags["--off"] != nil, "\(command.path): add --off")
            }
            if repeats, command.names[0] == "backup" {
                #expect(command.flags["--every"] != nil && command.flags["--schedule"] != nil, "\(command.path)")
            }
        }
    }
}
